package kubeconfig

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/access"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file gives kubeconfigs their rights, lists them and takes them back.

// AdminRole is the ClusterRole that allows everything.
const AdminRole = "cluster-admin"

// maxEmergency is how long a kubeconfig that cannot be revoked may last.
const maxEmergency = 8 * time.Hour

// Request says for whom a kubeconfig is.
type Request struct {
	Name string        // by which it is listed and revoked
	Role string        // a ClusterRole
	For  time.Duration // how long it lasts
	// Emergency asks for an administrator's kubeconfig without a write to the API. It is not listed and cannot be revoked.
	Emergency bool
}

// Check returns an error if no such kubeconfig can be issued.
func (r Request) Check() error {
	switch {
	case !regexp.MustCompile(`^\w[\w.@-]{0,63}$`).MatchString(r.Name):
		return fmt.Errorf("%q cannot be the name of a kubeconfig: give --user up to 64 letters, digits and . _ @ -", r.Name)
	case r.Role == "":
		return errors.New("--role is empty: name a ClusterRole, such as view")
	case r.For <= 0 || r.For > pki.LeafValidity:
		return fmt.Errorf("--for must be more than 0 and at most %.0fh, a year", pki.LeafValidity.Hours())
	case r.Emergency && r.For > maxEmergency:
		return fmt.Errorf("with --emergency, --for can be at most %.0fh: such a kubeconfig cannot be revoked", maxEmergency.Hours())
	case r.Emergency && r.Role != AdminRole:
		return fmt.Errorf("with --emergency, the role is always %s: leave out --role", AdminRole)
	}
	return nil
}

// Grant is the access of one kubeconfig.
type Grant = access.Grant

// List returns the kubeconfigs that can be revoked, and those that have ended since the last one was issued.
func List(ctx context.Context, c *inventory.Cluster, o fleet.Options) (all []Grant, err error) {
	s, err := connectSigner(ctx, c, o)
	if err != nil {
		return nil, err
	}
	defer s.close()
	err = s.retry(ctx, "the API to list the kubeconfigs", func(ctx context.Context, api *kube.Client) (err error) {
		all, err = access.List(ctx, api)
		return err
	})
	return all, err
}

// Revoke takes back all kubeconfigs with a name, or the one with that user name, and returns them. It is
// an error if there is none.
func Revoke(ctx context.Context, c *inventory.Cluster, name string, o fleet.Options) (found []Grant, err error) {
	s, err := connectSigner(ctx, c, o)
	if err != nil {
		return nil, err
	}
	defer s.close()
	err = s.retry(ctx, "the API to delete the bindings of "+name, func(ctx context.Context, api *kube.Client) error {
		if len(found) == 0 { // a later try would not see those that an earlier one has deleted
			all, err := access.List(ctx, api)
			if err != nil {
				return err
			}
			found = slices.DeleteFunc(all, func(g Grant) bool { return g.Name != name && g.User != name })
		}
		return access.Revoke(ctx, api, found)
	})
	if err == nil && len(found) == 0 {
		err = diag.WithFix(fmt.Errorf("no kubeconfig has the name %q, so nothing was revoked", name),
			"`drover kubeconfig list` shows the names; `drover help access` says which kubeconfigs cannot be revoked")
	}
	return found, err
}

// grant creates the binding of a new kubeconfig, and deletes those of ended ones.
func (s signer) grant(ctx context.Context, g Grant, warn func(string)) error {
	known := g.Role == AdminRole // every API server creates it
	err := s.retry(ctx, "the API to give the kubeconfig its role", func(ctx context.Context, api *kube.Client) (err error) {
		if !known {
			if known, err = access.RoleExists(ctx, api, g.Role); !known {
				return err
			}
		}
		return access.Create(ctx, api, g)
	})
	if err != nil {
		return diag.WithFix(err, "`drover status` says what is wrong; `drover kubeconfig --emergency` needs no API, but cannot be revoked")
	}
	if !known {
		return diag.WithFix(fmt.Errorf("the cluster has no ClusterRole %q", g.Role),
			"give --role view, edit, admin or another that `kubectl get clusterroles` lists")
	}
	api, err := s.api.API(ctx)
	if err == nil {
		err = access.DeleteEnded(ctx, api)
	}
	if err != nil && warn != nil {
		warn(fmt.Sprintf("the bindings of ended kubeconfigs stay until the next one is issued: %v", err))
	}
	return nil
}

// apiLimit is how long a request about kubeconfigs is retried. It covers the loss of a master.
const apiLimit = 30 * time.Second

// retry calls do with a ready API server until it succeeds. what completes "waiting for".
func (s signer) retry(ctx context.Context, what string, do func(context.Context, *kube.Client) error) error {
	return wait.For(ctx, wait.Condition{What: what, Limit: apiLimit, Check: s.api.WithAPI(do)}, nil)
}
