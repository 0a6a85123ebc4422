package removal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file has the first part of a drain in a cluster with Services on BIG-IPs. drover marks the Node, the controller
// drains its pool members, and drover reads the BIG-IPs until it sees that. It belongs to the step that evicts, so
// that of several nodes only one at a time goes out of service.

// The key of the members in the state of a drain, and its wanted value.
const (
	membersKey     = "BIG-IP members"
	membersDrained = "drained"
)

// membersLimit is how long the controller may take to drain members. It allows for the election of another leader.
const membersLimit = 2 * time.Minute

// awaitsMembers reports whether the BIG-IPs are waited for. On a node without heartbeats no eviction ends a pod, and
// it must be possible to remove such a node while a BIG-IP or the controller is down too.
func (d Drain) awaitsMembers(node kube.NodeState) bool { return !d.SkipBigIPWait && node.KubeletAlive }

// membersState returns the value of membersKey. It only reads the BIG-IPs if no pods are left: a node with pods is
// drained in any case.
func (d Drain) membersState(ctx context.Context, access *cluster.Client, node kube.NodeState, hasPods bool) (string, error) {
	switch {
	case node.Exists() && !node.MembersDrained:
		return "in service", nil
	case !d.awaitsMembers(node):
		return membersDrained, nil
	case hasPods:
		return "to be checked", nil
	}
	api, err := access.API(ctx)
	if err != nil {
		return "", err
	}
	members, err := lbservices.MembersOn(ctx, api, node.Name, d.Balanced)
	if err != nil {
		return "", err
	}
	if members.Drained(ctx, access.Masters) != nil {
		return "not seen to be drained", nil //nolint:nilerr // the step waits, and says why
	}
	return membersDrained, nil
}

// drainMembers has the controller drain the members on a cordoned node, and waits until each BIG-IP shows that.
// It does nothing in a cluster without Services on BIG-IPs.
func (d Drain) drainMembers(ctx context.Context, w resource.Env, node string) error {
	api, err := w.Cluster.API(ctx)
	if err != nil {
		return err
	}
	if len(d.Balanced) == 0 { // the controller goes on after the last services block was removed
		if goesOn, err := lbservices.HasSettings(ctx, api); !goesOn {
			return err
		}
	}
	if err := api.DrainMembers(ctx, node); err != nil {
		return err
	}
	var members *lbservices.Members
	err = wait.For(ctx, wait.Condition{
		What: "the BIG-IPs to send no new connections to " + node, Limit: min(d.Limit, wait.Stretch(ctx, membersLimit)), Given: true, Every: 2 * time.Second,
		Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
			if state, err := api.NodeState(ctx, node); err != nil || !d.awaitsMembers(state) {
				return err
			}
			if members == nil {
				found, err := lbservices.MembersOn(ctx, api, node, d.Balanced)
				if err != nil {
					return err
				}
				found.FetchLogins(ctx, w)
				members = &found
			}
			err = members.Drained(ctx, w.Cluster.Masters)
			if errors.Is(err, icontrol.ErrLogin) { // further attempts could lock the user out
				return wait.Permanent(err)
			}
			return err
		}),
	}, w.Waiting)
	if err != nil {
		return fmt.Errorf("%w; --skip-bigip-wait evicts the pods without that, and requests may fail", err)
	}
	return nil
}
