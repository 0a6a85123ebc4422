package fleettest

// managed returns managedFields in which a manager owns labels. For most kinds no other ownership is simulated.
func managed(manager string, labels any) []any {
	fields := object{}
	own, _ := labels.(object)
	for name := range own {
		fields["f:"+name] = object{}
	}
	return []any{object{"manager": manager, "operation": "Apply", "fieldsType": "FieldsV1", "fieldsV1": object{"f:metadata": object{"f:labels": fields}}}}
}

// managedWhole returns managedFields in which a manager owns all that it has applied. Lists are owned as a whole.
func managedWhole(manager string, applied object) []any {
	fields := fieldsOf(applied)
	for _, name := range []string{"f:apiVersion", "f:kind", "f:status"} {
		delete(fields, name)
	}
	meta, _ := fields["f:metadata"].(object)
	delete(meta, "f:name")
	delete(meta, "f:creationTimestamp")
	return []any{object{"manager": manager, "operation": "Apply", "apiVersion": applied["apiVersion"], "fieldsType": "FieldsV1", "fieldsV1": fields}}
}

func fieldsOf(o object) object {
	fields := object{}
	for name, value := range o {
		below, _ := value.(object)
		fields["f:"+name] = fieldsOf(below)
	}
	return fields
}
