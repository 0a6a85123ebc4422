package labtest

import "github.com/droverctl/drover/cmd/drover-lab/labkit"

// turns has the tests that make a cluster of their own. Together they take over an hour on two cores, and each turn
// about eleven minutes.
var turns = labkit.Turns{
	{"TestPuppet", "TestManualBigIP", "TestDisturbedApplyGoesOn"},
	{"TestMastersGrowAndAreReplaced"},
	{"TestThreeMastersTwoNodes"},
	{"TestNodesComeAndGo", "TestFanOut"},
	{"TestOneOddThing", "TestPortsBetweenHosts", "TestWrongWorlds"},
	{"TestCheckKnowsWhatUsersKnow", "TestServicesOnBigIPs", "TestSecrets", "TestNoHarm"},
}
