// Package labtest has drover's end-to-end tests. The drover binary installs and maintains real clusters in labs:
// groups of local machines that drover-lab creates. .ci/parts says which of them `make ci` runs, and which part of the
// soak has each other one. `make test-lab RUN=TestPuppet` runs one by name.
//
// drover's guarantees, and the tests that cover them:
//
//	a new cluster serves pods behind BIG-IPs               TestBootstrap, TestThreeMastersTwoNodes
//	a cluster serves, grows, shrinks and is reset          TestFromBootstrapToReset
//	a second apply changes nothing                         TestApplyAgainChangesNothing
//	drift is reported, and only drift is repaired          TestDrift
//	drop-ins, lost rules and drop policies are reported    TestDisturbedWhileActive
//	check names what users notice, and nothing harmless    TestCheckKnowsWhatUsersKnow
//	a setting restarts only the services that use it       TestMaxPodsRestartsKubeletsOnly
//	kubelets get serving certificates without a run        TestKubeletsGetServingCertificates
//	masters renew their certificates without a run         TestMastersRenewTheirCertificates
//	keys and CAs are rotated under load                    TestKeysAreRotated
//	minor versions are upgraded and taken back under load  TestMinorUpgrades
//	an upgrade names what goes, and goes on when killed    TestMinorUpgradeNamesWhatGoesAndGoesOn
//	snapshots of etcd are taken and delivered by a timer   TestSnapshotsByTheTimer
//	a backup has the data and the keys, for its recipients TestBackup, TestSnapshotsByTheTimer
//	a full etcd is reported, read, saved and mended        TestFullEtcd
//	API servers restart one at a time, without an outage   TestThreeMastersTwoNodes
//	a second cluster or another cluster's host is refused  TestRefusals, TestThreeMastersTwoNodes
//	unsupported changes are refused without side effects   TestRefusals
//	a missing inventory file removes nothing               TestThreeMastersTwoNodes
//	a saved plan is applied exactly, or not at all         TestSavedPlan
//	logins work in the same ways as with ssh               TestWaysIn
//	apply prints manual BIG-IP commands and waits          TestManualBigIP
//	an interrupted apply can be resumed                    TestDisturbedApplyGoesOn, TestLargerClusterKilledGoesOn
//	only one apply runs at a time                          TestLock
//	the cluster and apply work with one master down        TestThreeMastersTwoNodes
//	masters can be added and replaced                      TestMastersGrowAndAreReplaced
//	a lost quorum and lost masters are recovered           TestRecovery
//	no secret is readable by other users                   TestSecrets
//	the archive for a colleague has no secret              TestSupportArchiveHasNoSecret
//	status and support work without quorum or masters      TestStatusOfAnOutage
//	files are pushed to hosts that cannot reach a mirror   TestPortsBetweenHosts/bootstrap by push
//	nodes learn routes from a route reflector              TestRouteReflectors
//	blocked ports between hosts are detected               TestPortsBetweenHosts
//	problems are reported with a fix                       TestWrongWorlds
//	startup failures are reported with their cause         TestEvidence
//	nodes are added and removed without an outage          TestNodesComeAndGo
//	a node that is added, reset or moved serves clients    TestNodeServesWhenDone
//	BIG-IPs serve Services of type LoadBalancer            TestServicesOnBigIPs, TestServicesOnAPair
//	clients of those Services lose no request              TestServicesLoseNoRequest
//	a Deployment scales by a BIG-IP's count of requests    TestAutoscaleExample
//	a removed dead node cannot rejoin by itself            TestNodesComeAndGo
//	a revoked kubeconfig stays without rights              TestAccessIsTakenBack
//	a removed machine's certificate writes nothing         TestAccessIsTakenBack
//	Puppet can run drover and supply its inventory         TestPuppet
//	the tests' own checks fail on a broken cluster         TestChecksCanFail
//
// The suite has its own lab names, networks and state directory. Most tests share a cluster of one master and
// one node. Their file names sort first, so that they run before the test that removes this cluster. The others
// make their own. The suite's parent process removes all labs at the end, even if the tests crash.
package labtest
