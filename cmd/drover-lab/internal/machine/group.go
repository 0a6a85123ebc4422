package machine

// LabsGroup is the cgroup of all labs. A lab is a group of local test machines. Every process of a lab runs in a
// cgroup below this one, so that it can be found and killed.
const LabsGroup = "/drover-lab"

// LabsWeight is the labs' share of busy processors, counted in ordinary processes. The kernel's default for a group
// is 1: beside a compile, all machines together would get as much as one thread of the compiler, and etcd times out.
const LabsWeight = 10

// LabGroup is the control group of everything a lab runs.
func LabGroup(lab string) string { return LabsGroup + "/" + lab }

// WorkGroup is the control group of the drover-lab commands that change a lab, and of any children they leave
// behind.
func WorkGroup(lab string) string { return LabGroup(lab) + "/work" }

// BigIPGroup is the control group of the process that does the load balancing of a lab's BIG-IPs.
func BigIPGroup(lab string) string { return LabGroup(lab) + "/bigip" }

// Group returns the control group of party, which is the name of a machine or of the lab's mirror process. The
// prefix "party." prevents a collision with WorkGroup.
func Group(lab, party string) string { return LabGroup(lab) + "/party." + party }

// keeperGroup returns the control group of the drover-lab process that supervises a machine. It is a subgroup
// beside BootGroup, because on cgroup v2 a group whose children have controllers cannot hold processes itself.
func keeperGroup(lab, party string) string { return Group(lab, party) + "/keeper" }

// BootGroup returns the control group of the machine's PID 1 and its descendants.
func BootGroup(lab, party string) string { return Group(lab, party) + "/machine" }
