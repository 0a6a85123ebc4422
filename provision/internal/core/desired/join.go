package desired

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/plan"
)

// etcdMemberDir exists once etcd has started successfully on a host. A failed start leaves other files, but not
// this directory.
const etcdMemberDir = manifests.EtcdDataDir + "/member/wal"

// etcdJoin returns the step that writes etcd's initial-cluster settings on a master without etcd data. etcd only
// reads them at its first start. A member that has lost its data must be replaced instead.
func (b *builder) etcdJoin(h inventory.Host) resource.Step {
	var written string // digest of the file, once this run has written it
	return resource.Step{
		ID:    etcdJoinID(h.Name),
		Want:  plan.State{"member": "can start"},
		Reads: probe.Scope{Paths: []string{etcdMemberDir, manifests.EtcdJoinPath}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			snap := seen.Hosts[h.Name]
			_, made := snap.Dirs[etcdMemberDir]
			if made || written != "" && snap.Files[manifests.EtcdJoinPath].SHA256 == written {
				return plan.State{"member": "can start"}, nil
			}
			return nil, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			join, err := b.initialMembers(ctx, w, h)
			if err != nil {
				return err
			}
			file, err := join.File()
			if err != nil {
				return err
			}
			out, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			written = host.Digest(file.Content)
			return w.WriteLast(ctx, out, host.File{Path: file.Path, Content: file.Content, FileMeta: host.FileMeta{Mode: file.Mode}})
		},
	}
}

func etcdJoinID(name string) plan.ID { return plan.NewID(name, "etcd", "beginning") }

// initialMembers returns the initial-cluster settings of an etcd member without data. That is only valid for a
// master that joins (b.joiner) or is part of a new cluster; for any other it returns an error.
func (b *builder) initialMembers(ctx context.Context, w resource.Env, h inventory.Host) (manifests.EtcdJoin, error) {
	if j := b.joiner(h.Name); j != nil {
		return b.joinOf(ctx, w, h, j)
	}
	if !b.NewCluster {
		if w.Cluster.EtcdHealthyOn(ctx, h.Name) == nil {
			return manifests.EtcdJoin{}, fmt.Errorf("its etcd is healthy, but %s is empty: its data is in another directory, perhaps because of the flag data-dir. Do not reset this host. Stop its etcd, move the directory `member` to %[1]s/member, and apply again. Until then, etcd does not start after a restart", manifests.EtcdDataDir)
		}
		return manifests.EtcdJoin{}, fmt.Errorf("it has no etcd data, but the cluster exists. If it lost its data, run `drover reset %s`, then `drover node replace %[1]s`. If it is new, it joins as soon as etcd answers", h.Name)
	}
	join := manifests.EtcdJoin{New: true, Token: b.etcdToken(), Members: map[string]netip.Addr{}}
	for _, m := range b.Cluster.KubeMasters {
		join.Members[m.Name] = m.Address
	}
	return join, nil
}

// etcdToken returns the token that distinguishes the members of different clusters.
func (b *builder) etcdToken() string { return b.Cluster.Name + "-" + b.Bundle.UID() }

// finishEtcdJoin returns the step that writes a master's membership file and deletes etcd's initial-cluster
// settings once there is a quorum. After that, drover never bootstraps a new etcd cluster on this host. The state
// key "beginning" stands for these settings: it is "over" once they are deleted.
func (b *builder) finishEtcdJoin(h inventory.Host, unit plan.ID) resource.Step {
	s := b.membership(h)
	s.Needs = []plan.ID{unit, b.quorumOfEtcd(h)}
	s.Reads.Paths = append(s.Reads.Paths, manifests.EtcdJoinPath)
	s.Want["beginning"] = "over"
	look, perform := s.ReadState, s.Perform
	s.ReadState = func(ctx context.Context, seen resource.Observation) (plan.State, error) {
		state, err := look(ctx, seen)
		if state == nil || err != nil {
			return state, err
		}
		state["beginning"] = "over"
		if _, left := seen.Hosts[h.Name].Files[manifests.EtcdJoinPath]; left {
			state["beginning"] = "not over"
		}
		return state, nil
	}
	s.Perform = func(ctx context.Context, w resource.Env, c plan.Change) error {
		if err := perform(ctx, w, c); err != nil {
			return err
		}
		return remove(ctx, w, h.Name, manifests.EtcdJoinPath)
	}
	return s
}

// membership returns the step that writes the host's membership file (a membership.Note), which records its
// cluster and that cluster's immutable settings. The step also adds fields that older versions of drover did not
// write. An inventory that changes these settings has already been rejected at this point.
func (b *builder) membership(h inventory.Host) resource.Step {
	kubelet, _ := b.wantedRelease(h, artifact.Release{Component: "kubelet", Version: b.Cluster.Kubernetes})
	kubernetes := kubelet.Version
	note := func() membership.Note {
		n := membership.New(b.Cluster, b.Bundle.UID(), h.Name)
		n.Settings["kubernetes"] = kubernetes
		return n
	}
	return resource.Step{
		ID:    membershipID(b.Cluster, h),
		Want:  plan.State{"cluster": "this one", "settings": "noted"},
		Reads: probe.Scope{Paths: []string{membership.Path}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			text, ok := seen.Hosts[h.Name].Texts[membership.Path]
			if !ok {
				return nil, nil
			}
			have, want := membership.Parse(text), note()
			state := plan.State{"cluster": "this one", "settings": "noted"}
			if have.Cluster != want.Cluster || have.UID != want.UID {
				state["cluster"] = "another"
			}
			if !have.Matches(want) {
				state["settings"] = "incomplete"
				if was := have.Settings["kubernetes"]; was != "" && was != kubernetes {
					state["settings"] = "of Kubernetes " + was
				}
			}
			return state, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			out, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			text := note().Text()
			if h.Role == inventory.RoleMaster {
				text += versions.Text(b.Cluster)
			}
			return w.WriteLast(ctx, out, host.File{Path: membership.Path, Content: []byte(text), FileMeta: host.FileMeta{Mode: 0o644}})
		},
	}
}

func membershipID(c *inventory.Cluster, h inventory.Host) plan.ID {
	return plan.NewID(h.Name, "membership", c.Name)
}

// The kubelet's client and serving certificates, each with its key in one file. The kubelet renews
// them.
const (
	kubeletClientCert = identity.KubeletCert
	kubeletServerCert = pki.KubeletServerPath
)

// join returns the step that writes the kubelet's credentials, so that no certificate request has to be approved
// when the kubelet joins. It also replaces those that have a flaw: a kubelet that cannot log in cannot ask for new ones.
// joining reports whether this run has written them on a host that lacked them.
func (b *builder) join(h inventory.Host, needs []plan.ID) (join resource.Step, joining func() bool) {
	given := false
	return resource.Step{
		ID: joinID(h), Needs: needs,
		Reads: probe.Scope{Paths: []string{kubeletClientCert, kubeletServerCert, manifests.KubeletKubeconfig}},
		Want:  plan.State{"kubelet": "can join"},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			for _, path := range []string{kubeletClientCert, kubeletServerCert, manifests.KubeletKubeconfig} {
				if _, there := seen.Hosts[h.Name].Files[path]; !there {
					return nil, nil
				}
			}
			return plan.State{"kubelet": cmp.Or(b.credentialsFlaw(h, seen.Hosts[h.Name]), "can join")}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, c plan.Change) error {
			files, err := b.credentials(h)
			if err != nil {
				return err
			}
			out, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			// The links may lead to these files already. Without one, the step stays pending until the restart.
			if c.Before != nil {
				if err := remove(ctx, w, h.Name, kubeletServerCert); err != nil {
					return err
				}
			}
			if err := out.WriteFiles(ctx, files); err != nil {
				return err
			}
			given = c.Before == nil
			args := []string{manifests.KubeletUnit, manifests.KubeletBootstrapKubeconfig}
			for _, f := range files[1:] {
				args = append(args, f.Path)
			}
			_, err = out.Run(ctx, host.Shell("drover-join", joinScript, append(args, kubeletServerCert, kubeletClientCert)...).Within(joinLimit))
			return err
		},
	}, func() bool { return given }
}

// credentialsFlaw returns why the credentials that a kubelet has must be replaced, or "".
func (b *builder) credentialsFlaw(h inventory.Host, snap probe.Snapshot) string {
	trusted := b.Bundle.Issuers(pki.ClusterCA)
	for _, f := range pki.KubeletFiles() {
		if _, flaw := pki.JudgeKubelet(snap.Texts[f.Path], h.Name, trusted, b.Now()); flaw != "" {
			return fmt.Sprintf("the certificate %s is %s", f.Name, flaw)
		}
	}
	if snap.Files[manifests.KubeletKubeconfig].Size == 0 {
		return manifests.KubeletKubeconfig + " is empty"
	}
	return ""
}

func joinID(h inventory.Host) plan.ID { return plan.NewID(h.Name, "kubelet", "join") }

// joinScript links the credentials to the names that the kubelet reads. The client certificate
// comes last, because it marks the host as joined. A running kubelet is restarted to read them, and so is
// kube-proxy, which may not be installed yet. A bootstrap kubeconfig of an older join is deleted.
//
//go:embed join.sh
var joinScript host.Code

// joinLimit is how long a kubelet may take to start.
const joinLimit = 3 * time.Minute

// credentials returns the kubelet's kubeconfig, serving certificate and client certificate. Their
// file names differ from those of certificates that the kubelet renews.
func (b *builder) credentials(h inventory.Host) ([]host.File, error) {
	config, err := pki.Kubeconfig{
		Cluster: b.Cluster.Name, Server: "https://" + b.endpoint(), User: "kubelet",
		CAFile: pki.CANamed(pki.ClusterCA).Cert.Path, CertFile: kubeletClientCert, KeyFile: kubeletClientCert,
	}.File()
	if err != nil {
		return nil, err
	}
	files := []host.File{{Path: manifests.KubeletKubeconfig, Content: config, FileMeta: host.FileMeta{Mode: 0o600}}}
	at := pki.Host{Name: h.Name, Address: h.Address}
	for _, c := range []struct {
		path string
		leaf pki.Leaf
	}{{kubeletServerCert, pki.KubeletServerLeaf(at)}, {kubeletClientCert, pki.KubeletClientLeaf(at)}} {
		c.leaf.Validity = cmp.Or(b.shortLifetime(), c.leaf.Validity)
		cert, key, err := b.Bundle.Authority(pki.ClusterCA).Issue(c.leaf, b.Now())
		if err != nil {
			return nil, err
		}
		path := strings.Replace(c.path, "current", "joined", 1)
		files = append(files, host.File{Path: path, Content: slices.Concat(cert, key), FileMeta: host.FileMeta{Mode: 0o600}})
	}
	return files, nil
}

// restartKubelet restarts a kubelet if it is running.
func restartKubelet(ctx context.Context, w resource.Env, h inventory.Host) error {
	out, err := w.Host(h.Name)
	if err != nil {
		return err
	}
	_, err = out.Run(ctx, host.Cmd{Argv: []string{"systemctl", "try-restart", manifests.KubeletUnit}, Limit: joinLimit})
	return err
}

// remove deletes a file on a host.
func remove(ctx context.Context, w resource.Env, hostname, path string) error {
	out, err := w.Host(hostname)
	if err != nil {
		return err
	}
	w.DiscardProbe() // the host state that was read with the previous write is about to be outdated
	_, err = out.Run(ctx, host.Cmd{Argv: []string{"rm", "-f", "--", path}})
	return err
}
