package rotate

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/kubernetes/access"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// askLimit is how long a request to the API is repeated.
const askLimit = 3 * time.Minute

// atOnce is how many Secrets are written, or hosts are read, at the same time.
const atOnce = 16

// then adds a step after all that was added before.
func (s *stage) then(step resource.Step) {
	step.Needs = s.last
	s.p.Add(step)
	s.last = []plan.ID{step.ID}
}

// once adds a step that every run in this stage performs, because only doing it shows whether it is needed. do returns
// nil when it has seen the wanted outcome.
func (s *stage) once(name, outcome string, do func(context.Context, resource.Env) error) {
	s.then(resource.Once(plan.NewID(plan.ClusterHost, "rotation", name), plan.State{name: "not yet"}, plan.State{name: outcome}, nil, do))
}

// await repeats check, with a client of a ready API server, until it returns nil. given is the operator's limit, or
// 0 for askLimit.
func await(ctx context.Context, w resource.Env, what string, given time.Duration, check func(context.Context, *kube.Client) error) error {
	return wait.For(ctx, wait.Condition{What: what, Limit: cmp.Or(given, askLimit), Given: given > 0, Every: 2 * time.Second, Obstacle: w.NoWrites, Check: w.Cluster.WithAPI(check)}, w.Waiting)
}

func (s *stage) restartPods(r *kube.Restart, count int) {
	s.once("pods", fmt.Sprintf("%d restarted", count), func(ctx context.Context, w resource.Env) error {
		return await(ctx, w, "the pods to be restarted", s.Timeout, func(ctx context.Context, api *kube.Client) error {
			err := r.Step(ctx, api)
			if errors.As(err, new(*kube.DrainBlockedError)) {
				return wait.Permanent(err)
			}
			return err
		})
	})
}

// planChecks adds what must be so before the next stage, apart from the hosts' files and services.
func (s *stage) planChecks() {
	type moment struct {
		Kind
		trust.Stage
	}
	switch (moment{s.Kind, s.at.Stage}) {
	case moment{trust.Encryption, trust.Active}:
		s.once("secrets", "encrypted with the new key", s.rewriteSecrets)
	case moment{trust.Encryption, trust.Waiting}:
		s.planSnapshots()
		s.once("secrets", "encrypted with the new key", s.rewriteSecrets) // a restore may have brought old ones back
	case moment{trust.ServiceAccount, trust.Waiting}:
		if !s.NoWait {
			s.once("tokens", "no Secret has one of the old key", s.checkTokenSecrets)
		}
	case moment{trust.CA, trust.Trusted}:
		s.once("namespaces", "give new pods both CAs", func(ctx context.Context, w resource.Env) error {
			return await(ctx, w, "all namespaces to have the new CA", 0, func(ctx context.Context, api *kube.Client) error {
				return api.RootCAPublished(ctx, s.bundle.Trusted(pki.ClusterCA))
			})
		})
	case moment{trust.CA, trust.Active}:
		s.once("kubelets", "have certificates of the new CA", s.checkKubelets)
	case moment{trust.CA, trust.Dropped}:
		s.once("kubeconfigs", "those of the old CA are not listed", s.forgetKubeconfigs)
		s.once("extensions", "accept only the new CAs", func(ctx context.Context, w resource.Env) error {
			return await(ctx, w, "the API to accept the CAs for extension API servers", 0, func(ctx context.Context, api *kube.Client) error {
				return api.SetExtensionCAs(ctx, s.bundle.Trusted(pki.ClusterCA), s.bundle.Trusted(pki.FrontProxyCA))
			})
		})
	}
}

// rewriteSecrets writes Secrets again until etcd has none without the new key. The API cannot tell: it lists Secrets
// from memory that it could not read after a restart.
func (s *stage) rewriteSecrets(ctx context.Context, w resource.Env) error {
	root := "/registry"
	if given := s.in.Cluster.APIServer.ExtraArgs["etcd-prefix"]; len(given) > 0 {
		root = given[len(given)-1]
	}
	dir := path.Join("/", root, "secrets") + "/"
	return await(ctx, w, "all Secrets to be encrypted with the new key", s.Timeout, func(ctx context.Context, api *kube.Client) error {
		store, err := w.Cluster.Etcd()
		if err != nil {
			return err
		}
		defer store.Close()
		old, all, err := store.KeysNotStarting(ctx, dir, pki.EncryptedWith(trust.EncryptionKeyName(s.at.Number)))
		if err != nil {
			return err
		}
		if all == 0 {
			has, err := api.HasSecrets(ctx)
			if has {
				return wait.Permanent(fmt.Errorf("the API has Secrets, but etcd has nothing below %s, so it is unknown which key they need: check the API server's extra_args", dir))
			}
			return err
		}
		if len(old) == 0 {
			return nil
		}
		var writes errgroup.Group
		writes.SetLimit(atOnce)
		for _, key := range old {
			namespace, name, _ := strings.Cut(strings.TrimPrefix(key, dir), "/")
			writes.Go(func() error { return api.RewriteSecret(ctx, namespace, name) })
		}
		if err := writes.Wait(); err != nil {
			return err
		}
		return fmt.Errorf("%d of %d had another key, and were written again", len(old), all)
	})
}

// planSnapshots adds steps that fail while a master keeps a snapshot that needs the old key.
func (s *stage) planSnapshots() {
	if s.NoWait {
		return
	}
	for _, m := range s.in.Cluster.KubeMasters {
		s.then(resource.Step{
			ID: plan.NewID(m.Name, "rotation", "snapshots"), Want: plan.State{"with the old key": "none"}, Reads: snapshot.Scope(), OnlyWaits: true,
			ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
				if old := snapshot.Before(seen.Hosts[m.Name], s.at.Since); old != nil {
					return plan.State{"with the old key": old.Path}, nil
				}
				return plan.State{"with the old key": "none"}, nil
			},
			Perform: func(_ context.Context, _ resource.Env, c plan.Change) error {
				return diag.WithFix(fmt.Errorf("the old key stays, because snapshots on %s need it", m.Name),
					fmt.Sprintf("delete %s and the older ones there, or pass --now", c.Before["with the old key"]))
			},
		})
	}
}

func (s *stage) checkTokenSecrets(ctx context.Context, w resource.Env) error {
	return await(ctx, w, "the API to list the Secrets with tokens", 0, func(ctx context.Context, api *kube.Client) error {
		old, err := api.TokenSecrets(ctx, s.at.Since)
		if len(old) > 0 {
			return wait.Permanent(fmt.Errorf("the old key stays, because these Secrets have tokens of it that never expire: %s. "+
				"Delete and create them again, and give their users the new tokens; or pass --now", listing.Short(old, 10)))
		}
		return err
	})
}

// forgetKubeconfigs deletes the bindings of the kubeconfigs that have ended with the old CA.
func (s *stage) forgetKubeconfigs(ctx context.Context, w resource.Env) error {
	issuer := s.bundle.Authority(pki.ClusterCA).Describe().KeyID
	return await(ctx, w, "the API to delete the bindings of old kubeconfigs", 0, func(ctx context.Context, api *kube.Client) error {
		all, err := access.List(ctx, api)
		if err != nil {
			return err
		}
		return access.Revoke(ctx, api, slices.DeleteFunc(all, func(g access.Grant) bool { return g.CA == "" || g.CA == issuer }))
	})
}

// certificateScript prints the first certificate of a file that also has a key.
//
//go:embed certificate.sh
var certificateScript host.Code

// checkKubelets reads the certificates that the kubelets have now. They renew these themselves.
func (s *stage) checkKubelets(ctx context.Context, w resource.Env) error {
	issuer := s.bundle.Authority(pki.ClusterCA).Describe().KeyID
	var reads errgroup.Group
	reads.SetLimit(atOnce)
	for _, h := range s.in.Cluster.Hosts() {
		if s.in.Unreachable[h.Name] != nil {
			continue
		}
		reads.Go(func() error {
			from, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			for _, file := range desired.KubeletCertificates() {
				res, err := from.Probe(ctx, host.Shell("drover-certificate", pki.PrintCertificates()+certificateScript, file))
				if err != nil {
					return err
				}
				if res.Exit != 0 {
					return fmt.Errorf("the old CA stays, because %s on %s could not be read: %w", file, h.Name, res.Err())
				}
				if cert, err := pki.Describe(res.Stdout); err != nil || cert.IssuerKeyID != issuer {
					return fmt.Errorf("the old CA stays, because %s on %s is no certificate of the new one: delete %s there, and run this again",
						file, h.Name, desired.KubeletIssuerPath)
				}
			}
			return nil
		})
	}
	return reads.Wait()
}

func stageID(master string) plan.ID { return plan.NewID(master, "rotation", "stage") }

// planAdvance adds the steps that record the next stage, on one master after the other. Once the first has it, any
// run brings it to the others.
func (s *stage) planAdvance() {
	state := func(at trust.Progress) plan.State {
		if at.Number == 0 {
			return nil
		}
		return plan.State{"keys": string(s.Kind), "number": fmt.Sprint(at.Number), "stage": string(at.Stage)}
	}
	var next *trust.Bundle // made by the first step
	for _, m := range s.in.Cluster.KubeMasters {
		s.then(resource.Step{
			ID: stageID(m.Name), Want: state(s.Kind.Next(s.at)), Reads: probe.Scope{Paths: []string{trust.Seal().Path}},
			ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
				all, _ := trust.ParseRotations(seen.Hosts[m.Name].Texts[trust.Seal().Path]) // a damaged seal is replaced before this step
				return state(all.Of(s.Kind)), nil
			},
			Perform: func(ctx context.Context, w resource.Env, _ plan.Change) (err error) {
				if next == nil {
					if next, err = s.advance(ctx, w); err != nil {
						return err
					}
				}
				return writeAll(ctx, w, m.Name, s.bundle.Writes(next))
			},
		})
	}
}

func (s *stage) advance(ctx context.Context, w resource.Env) (*trust.Bundle, error) {
	var now time.Time
	err := await(ctx, w, "the API server's time", 0, func(ctx context.Context, api *kube.Client) (err error) {
		now, err = api.Now(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	return s.bundle.Advance(s.Kind, now)
}

func writeAll(ctx context.Context, w resource.Env, master string, groups [][]trust.Write) error {
	out, err := w.Host(master)
	if err != nil {
		return err
	}
	for _, group := range slices.DeleteFunc(groups, func(g []trust.Write) bool { return len(g) == 0 }) {
		var files []host.File
		for _, f := range group {
			files = append(files, resource.PKIFile(f.File, f.Content))
		}
		if err := out.WriteFiles(ctx, files); err != nil {
			return err
		}
	}
	return nil
}
