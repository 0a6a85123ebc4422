package kube

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
)

// State is the result of comparing an object with the wanted one.
type State int

// The zero value is Unknown, so that an object that was never compared does not count as absent or
// correct.
const (
	Unknown    State = iota // the request failed; Err says why
	Absent                  // the object does not exist
	KindAbsent              // its kind does not exist, as before a CRD is applied; Err is an *UnknownKindError
	AsWanted                // an apply would change nothing
	Differs                 // an apply would change Differences
	Refused                 // the object exists, but the API rejects the wanted one; Err says why
)

func (s State) String() string {
	return [...]string{"unknown", "absent", "absent, as is its kind", "as wanted", "differs", "refused"}[s]
}

// Observation is the comparison of one object.
type Observation struct {
	State State
	// Differences are fields with their current and wanted value: "spec.replicas: 1 → 2". For
	// Secrets they are field names only.
	Differences []string
	Err         error
}

// maxParallel is how many objects are read in parallel.
const maxParallel = 32

// Observe compares objects with the wanted ones. It changes nothing: if in doubt, it uses a dry-run apply.
func (c *Client) Observe(ctx context.Context, objs []*unstructured.Unstructured) map[Key]Observation {
	var (
		since = time.Now()
		out   = make(map[Key]Observation, len(objs))
		mu    sync.Mutex
		wg    sync.WaitGroup
		slots = make(chan struct{}, maxParallel)
	)
	for _, obj := range objs {
		slots <- struct{}{}
		wg.Go(func() {
			o := c.observe(ctx, obj, since)
			mu.Lock()
			out[KeyOf(obj)] = o
			mu.Unlock()
			<-slots
		})
	}
	wg.Wait()
	return out
}

// maxComparisons limits the attempts to compare an object that other clients change during the comparison.
const maxComparisons = 5

// observe compares one object. If its kind is unknown, API discovery is repeated unless it has run after since.
func (c *Client) observe(ctx context.Context, obj *unstructured.Unstructured, since time.Time) Observation {
	key := KeyOf(obj)
	target, err := c.target(ctx, Ref{Key: key, Version: obj.GroupVersionKind().Version}, since)
	if unknown, ok := err.(*UnknownKindError); ok {
		return Observation{State: KindAbsent, Err: unknown}
	}
	if err != nil {
		return unknown(key, err)
	}
	return observeAt(ctx, target, obj)
}

func observeAt(ctx context.Context, target dynamic.ResourceInterface, obj *unstructured.Unstructured) (o Observation) {
	for range maxComparisons {
		var written bool
		if o, written = compareOnce(ctx, target, obj); !written {
			break
		}
	}
	return o
}

// unknown returns an Observation in the state Unknown. The values of a Secret are removed from err.
func unknown(key Key, err error) Observation {
	return Observation{Err: redactSecret(key, err)}
}

// compareOnce compares an object once. This may take two requests. A write between them, for example by a
// controller, looks like a difference; written reports it.
func compareOnce(ctx context.Context, target dynamic.ResourceInterface, obj *unstructured.Unstructured) (_ Observation, written bool) {
	key := KeyOf(obj)
	live, err := target.Get(ctx, key.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return Observation{State: Absent}, false
	case err != nil:
		return unknown(key, err), false
	case unchanged(live, obj):
		return Observation{State: AsWanted}, false
	}
	applied, err := apply(ctx, target, obj, []string{metav1.DryRunAll})
	switch {
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err), apierrors.IsBadRequest(err):
		// The API also returns Invalid for a changed immutable field, and BadRequest for a field of
		// the wrong type.
		return Observation{State: Refused, Err: fmt.Errorf("dry run of %s: %w", key, redactSecret(key, err))}, false
	case err != nil:
		return unknown(key, err), false
	case applied.GetUID() != live.GetUID():
		return Observation{State: Absent}, false // it was deleted between the two requests
	}
	differences := compare(live, applied)
	if live.GetDeletionTimestamp() != nil {
		differences = append(differences, "it is being deleted")
	}
	if len(differences) > 0 {
		// A dry run returns the resource version that it started from.
		return Observation{State: Differs, Differences: differences}, applied.GetResourceVersion() != live.GetResourceVersion()
	}
	return Observation{State: AsWanted}, false
}
