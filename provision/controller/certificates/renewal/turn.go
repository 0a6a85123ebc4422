package renewal

import (
	"context"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Leases is the part of client-go's client for the Leases of a namespace that TakeTurn uses.
type Leases interface {
	Get(ctx context.Context, name string, o metav1.GetOptions) (*coordinationv1.Lease, error)
	Create(ctx context.Context, l *coordinationv1.Lease, o metav1.CreateOptions) (*coordinationv1.Lease, error)
	Update(ctx context.Context, l *coordinationv1.Lease, o metav1.UpdateOptions) (*coordinationv1.Lease, error)
}

// turnLimit is the time limit of TakeTurn.
const turnLimit = 10 * time.Second

// TakeTurn reports whether master may renew its certificates now. If so, it holds the Lease with the given name, and
// the other masters wait for length. A master cannot prolong its turn, so one that fails to renew holds up no other.
func TakeTurn(ctx context.Context, leases Leases, name, master string, length time.Duration, now time.Time) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, turnLimit)
	defer cancel()
	spec := coordinationv1.LeaseSpec{
		HolderIdentity: &master, RenewTime: &metav1.MicroTime{Time: now}, LeaseDurationSeconds: new(int32(length / time.Second)),
	}
	lease, err := leases.Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		_, err = leases.Create(ctx, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}, metav1.CreateOptions{})
	case err == nil:
		if !isFree(lease.Spec, master, length, now) {
			return false, nil
		}
		lease.Spec = spec
		_, err = leases.Update(ctx, lease, metav1.UpdateOptions{})
	}
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) { // another master was faster
		return false, nil
	}
	return err == nil, err
}

// isFree reports whether master may take a Lease. The last holder waits twice as long, so that the others come first.
// A time far in the future is that of a wrong clock.
func isFree(s coordinationv1.LeaseSpec, master string, length time.Duration, now time.Time) bool {
	if s.HolderIdentity == nil || s.RenewTime == nil {
		return true
	}
	wait := length
	if *s.HolderIdentity == master {
		wait *= 2
	}
	return now.Sub(s.RenewTime.Time).Abs() >= wait
}
