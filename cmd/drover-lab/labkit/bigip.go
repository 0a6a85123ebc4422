package labkit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip"
	"github.com/droverctl/drover/examples/lab"
)

// This file has helpers for tests with the management API and the virtual servers of a lab's BIG-IPs.

// The partition and the user of Services, and the password of that user and of "admin".
const (
	Partition     = "lab"
	BigIPUser     = "drover"
	BigIPPassword = bigip.AdminPassword
)

// Services returns a services block for a bigip block of an inventory. addresses is one range, and more are further
// attributes. `drover-lab up` creates the partition and the user, also in a lab that is up already.
func Services(addresses string, more ...string) string {
	return fmt.Sprintf("services {\npartition = %q\nuser = %q\npassword = %q\naddresses = [%q]\nca = %q\n%s\n}\n",
		Partition, BigIPUser, BigIPPassword, addresses, lab.BigIPCA, strings.Join(more, "\n"))
}

// BigIPStatus is the output of `drover-lab bigip NAME -o json`.
type BigIPStatus = bigip.Status

// BigIPMember is a pool member in a BigIPStatus.
type BigIPMember = bigip.MemberStatus

// BigIP returns what a BIG-IP carries. To disturb it, use Must(t, "bigip", name, action).
func (l Lab) BigIP(t testing.TB, name string) (s BigIPStatus) {
	t.Helper()
	if err := json.Unmarshal([]byte(l.Must(t, "bigip", name, "-o", "json")), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// Manage makes one request to the management API at url (BigIPStatus.URL), as "admin" or BigIPUser. path is below
// /mgmt/tm, such as "ltm/pool"; body is JSON or empty. It returns the reply. Any status but 200 is an error.
func Manage(ctx context.Context, url, user, method, path, body string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, method, url+"/mgmt/tm/"+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.SetBasicAuth(user, BigIPPassword)
	r.Header.Set("Content-Type", "application/json")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(lab.BigIPCA))
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	response, err := client.Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, reply)
	}
	return string(reply), err
}

// DialBehind returns a DialContext function, as for an http.Transport, that connects from the client behind a BIG-IP.
// Addresses have to be numeric.
func (l Lab) DialBehind(name string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (c net.Conn, err error) {
		err = Within(l.Namespace(name+"-client"), func() error {
			c, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return c, err
	}
}
