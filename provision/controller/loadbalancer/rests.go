package loadbalancer

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

const (
	// restTime is how long a freed address is kept for its namespace. Names in DNS and rules of firewalls still lead there.
	restTime = 24 * time.Hour
	// mostRests keeps the ConfigMap below its megabyte.
	mostRests = 5000
)

// freeing says who has freed an address last, and when. The zero value is for one that was never used.
type freeing struct {
	by    ltm.Key
	since time.Time
}

func (r freeing) lasts() bool { return time.Since(r.since) < restTime }

// rests is the ConfigMap lbconfig.RestsName.
type rests struct {
	configMaps typedcorev1.ConfigMapInterface
	writing    sync.Mutex
	known      atomic.Pointer[map[netip.Addr]freeing] // it is replaced, never changed
}

func (r *rests) all() map[netip.Addr]freeing { return *r.known.Load() }

func (r *rests) of(a netip.Addr) freeing { return r.all()[a] }

// lacking reports whether the ConfigMap or the right to it is missing, as after a run of an earlier drover.
func lacking(err error) bool { return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) }

// read reads the ConfigMap. It skips what it does not understand.
func (r *rests) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	known := map[netip.Addr]freeing{}
	have, err := r.configMaps.Get(ctx, lbconfig.RestsName, metav1.GetOptions{})
	if err != nil && !lacking(err) {
		return err
	}
	if err == nil {
		for text, value := range have.Data {
			service, when, _ := strings.Cut(value, " ")
			namespace, name, _ := strings.Cut(service, "/")
			a, err := netip.ParseAddr(text)
			if since, invalid := time.Parse(time.RFC3339, when); err == nil && invalid == nil {
				known[a] = freeing{ltm.Key{Namespace: namespace, Name: name}, since}
			}
		}
	}
	r.known.Store(&known)
	return nil
}

// begin notes that a Service is about to free addresses. If the ConfigMap is missing, only this leader knows that.
func (r *rests) begin(ctx context.Context, key ltm.Key, addresses []netip.Addr) error {
	if len(addresses) == 0 {
		return nil
	}
	r.writing.Lock()
	defer r.writing.Unlock()
	known, data, now := maps.Clone(r.all()), object{}, time.Now()
	for _, a := range addresses {
		known[a], data[a.String()] = freeing{key, now}, key.String()+" "+now.UTC().Format(time.RFC3339)
	}
	for len(known) > mostRests {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(known)), func(a, b netip.Addr) int { return known[a].since.Compare(known[b].since) })
		data[oldest.String()] = nil
		delete(known, oldest)
	}
	patch, err := json.Marshal(object{"data": data})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	if _, err := r.configMaps.Patch(ctx, lbconfig.RestsName, types.StrategicMergePatchType, patch, metav1.PatchOptions{}); err != nil && !lacking(err) {
		return fmt.Errorf("its address cannot be kept for the namespace: %w", err)
	}
	r.known.Store(&known)
	return nil
}
