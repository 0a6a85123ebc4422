// Package labtest holds the lab suites: they drive the real drover-lab as a user
// does, by its command line, against real machines. .ci/parts says which of them
// `make ci` runs. `make test-lab RUN=TestShape` runs one by name.
//
// The tested properties, and their tests:
//
//	machines are reachable, healthy and distinct  TestEveryMachineIsReachable
//	`up` and `down` are fast, machines are small  BenchmarkUpAndDown
//	the mirror serves what it lists, intact       TestMirrorServesEveryArtifact
//	a containerd pulls images by upstream's names TestContainerdPulls
//	`cut` blocks only the specified traffic       TestCut…
//	disks survive power cycles and reboots        TestPower…
//	bandwidth limits apply in both directions     TestShape
//	a killed `up` leaks no resources              TestKilled…
//	concurrent commands are safe                  TestTwoAtOnce
//	a router peers and forwards as a BIG-IP does  TestRouter…
//	a BIG-IP balances, reboots and fails over     TestBigIP
//	a second `up` repairs only what is broken     TestUpAgain…
//	two labs are isolated from each other         TestTwoLabs…
//
// Invalid inventories are tested without machines, in the command's testdata directory.
//
// A suite has labs of its own (names, networks, a state directory) and shares
// one between most tests. Its parent process removes all of them at the end,
// however the tests ended, and fails when anything is left.
package labtest
