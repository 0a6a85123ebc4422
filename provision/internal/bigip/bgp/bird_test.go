package bgp

import "testing"

// Each row keeps its own details, whatever state its protocol has.
func TestEveryStateOfBIRD(t *testing.T) {
	for _, state := range []string{"up", "wait", "feed", "stop", "flush", "start", "down", "???"} {
		got, err := ParseBIRD(`name proto table state since info
Mesh_10_90_0_22 BGP master start 16:59:01 Connect
  Description: BGP peer of the mesh
    Neighbor AS: 64512
kernel1 Kernel master ` + state + ` 16:59:01
  Routes: 9 imported, 9 exported, 9 preferred
Global_10_90_0_5 BGP master ` + state + ` 16:59:02 Established
  Routes: 2 imported, 0 exported, 2 preferred
    Neighbor AS: 64513
`)
		if err != nil || len(got) != 2 || got[0].AS != 64512 || got[0].Prefixes != 0 || got[1].AS != 64513 || got[1].Prefixes != 2 {
			t.Errorf("%s: %+v, %v", state, got, err)
		}
	}
}

func TestAnErrorOfBIRDIsNoState(t *testing.T) {
	for _, state := range []string{"down", "flush"} {
		got, err := ParseBIRD("name proto table state since info\nMesh_10_90_0_22 BGP master " + state + " 16:59:01 Error: No listening socket\n")
		if err != nil || len(got) != 1 || got[0].State != "Idle" || got[0].Reason != "Error: No listening socket" {
			t.Errorf("%s: %+v, %v", state, got, err)
		}
	}
}
