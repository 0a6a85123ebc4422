package machine

// LabsGroup is the control group of all labs.
const LabsGroup = "/drover-lab"

// LabGroup is the control group of everything a lab runs.
func LabGroup(lab string) string { return LabsGroup + "/" + lab }

// WorkGroup is the control group of the commands that change a lab, and of their orphans.
func WorkGroup(lab string) string { return LabGroup(lab) + "/work" }

// Group returns the control group of the named machine or mirror. The prefix "party." prevents a collision
// with WorkGroup.
func Group(lab, party string) string { return LabGroup(lab) + "/party." + party }

// keeperGroup and bootGroup split a machine's group: on cgroup v2 a group with
// children that have controllers cannot hold processes itself.
func keeperGroup(lab, party string) string { return Group(lab, party) + "/keeper" }

// BootGroup returns the control group of the machine's PID 1 and its descendants.
func BootGroup(lab, party string) string { return Group(lab, party) + "/machine" }
