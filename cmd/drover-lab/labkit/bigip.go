package labkit

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/examples/lab"
)

// This file has helpers for tests with the management API and the virtual servers of a lab's BIG-IPs.

// The partition and the user of Services, and the password of that user and of "admin".
const (
	Partition     = "lab"
	BigIPUser     = "drover"
	BigIPPassword = "only-for-the-lab"
)

// Services returns a services block for a bigip block of an inventory. addresses is one range, and more are further
// attributes. `drover-lab up` creates the partition and the user, also in a lab that is up already.
func Services(addresses string, more ...string) string {
	return fmt.Sprintf("services {\npartition = %q\nuser = %q\npassword = %q\naddresses = [%q]\nca = %q\n%s\n}\n",
		Partition, BigIPUser, BigIPPassword, addresses, lab.BigIPCA, strings.Join(more, "\n"))
}
