package controller

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/wait"
)

// fullEvery is how often a controller asks whether etcd is full. After the alarm is cleared, the loops of a new leader
// start up to that much later.
const fullEvery = 5 * time.Second

// whileFull runs one of the leader's loops without the Lease, whenever full reports true, until ctx ends. A full etcd
// refuses to renew the Lease, so no master leads. The loop then runs on all of them.
func (l *leader) whileFull(ctx context.Context, one loop.Loop, full func(context.Context) bool) {
	await := func(want bool) bool {
		for {
			if wait.Sleep(ctx, fullEvery) != nil {
				return false
			}
			if full(ctx) == want {
				return true
			}
		}
	}
	for await(true) {
		if !l.term.TryLock() { // this master still leads
			continue
		}
		alarm, cleared := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() { one.Run(alarm) })
		await(false)
		cleared()
		running.Wait()
		l.term.Unlock()
	}
}

// etcdFull reports whether this master's etcd says that the alarm NOSPACE is raised. It is false if etcd does not answer.
func etcdFull(ctx context.Context) bool {
	page, err := loop.EtcdPage(ctx, "/health?serializable=true")
	var health struct{ Reason string }
	return err == nil && json.Unmarshal([]byte(page), &health) == nil && health.Reason == "ALARM NOSPACE"
}
