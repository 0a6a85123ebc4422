package ltm

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// owner is a cluster in a partition: it names objects and recognizes them.
type owner struct{ partition, cluster, prefix string }

func newOwner(partition, cluster string) owner { return owner{partition, cluster, Prefix(cluster)} }

// Prefix returns how the names of all objects of a cluster begin.
func Prefix(clusterID string) string {
	sum := sha256.Sum256([]byte(clusterID))
	return fmt.Sprintf("drover_%x_", sum[:5])
}

func (o owner) mark(key Key) string {
	return "drover cluster " + o.cluster + " service " + key.String()
}

func (o owner) fullPath(name string) string { return "/" + o.partition + "/" + name }

// portName names the pool and the first virtual server of a port, and begins the names of its other
// objects. DNS labels have no underscore, so no two Services share a name.
func (o owner) portName(key Key, protocol Protocol, port uint16) string {
	return fmt.Sprintf("%s%s_%s_%s_%d", o.prefix, key.Namespace, key.Name, strings.ToLower(string(protocol)), port)
}

// parse is the reverse of portName, for all objects of a port.
func (o owner) parse(name string) (key Key, protocol Protocol, port uint16, ok bool) {
	rest, ok := strings.CutPrefix(name, o.prefix)
	parts := strings.Split(rest, "_")
	if !ok || len(parts) < 4 {
		return Key{}, "", 0, false
	}
	number, err := strconv.ParseUint(parts[3], 10, 16)
	return Key{parts[0], parts[1]}, Protocol(strings.ToUpper(parts[2])), uint16(number), err == nil
}

func (o owner) nodeName(addr netip.Addr) string {
	return o.prefix + strings.ReplaceAll(addr.String(), ":", "-")
}

// path returns where the API has an object of the partition.
func (o owner) path(r ref) string { return r.kind.collection() + "/" + escape(o.fullPath(r.name)) }

func escape(fullPath string) string { return url.PathEscape(strings.ReplaceAll(fullPath, "/", "~")) }

// withPort appends a port as the device does: after a dot if the name is an IPv6 address.
func withPort(name string, port uint16) string {
	if strings.Contains(name, ":") {
		return fmt.Sprintf("%s.%d", name, port)
	}
	return fmt.Sprintf("%s:%d", name, port)
}

// cutPort is the reverse of withPort, and drops the folders of a full path. The port "any" is 0.
func cutPort(name string) (string, uint16) {
	name = name[strings.LastIndex(name, "/")+1:]
	at := strings.LastIndexAny(name, ":.")
	if at < 0 {
		return name, 0
	}
	port, _ := strconv.ParseUint(name[at+1:], 10, 16)
	return name[:at], uint16(port)
}

// address parses an address of route domain 0. Any other gives one that is not valid.
func address(text string) netip.Addr {
	addr, err := netip.ParseAddr(strings.TrimSuffix(text, "%0"))
	if err != nil || addr.Zone() != "" {
		return netip.Addr{}
	}
	return addr
}

func destinationAddress(destination string) netip.Addr {
	text, _ := cutPort(destination)
	return address(text)
}
