// Command drover installs and maintains Kubernetes over SSH, on Puppet-managed machines behind F5 BIG-IPs.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"

	"github.com/droverctl/drover/cmd/internal/cli"
)

func main() {
	// The reader of the output may exit, as Puppet does after its timeout. That must not kill
	// drover in the middle of a change.
	signal.Ignore(syscall.SIGPIPE)
	// The log messages of client-go are of no use to operators.
	klog.SetLogger(logr.Discard())
	// The first signal cancels ctx, so that drover stops in an orderly way. The cause determines the exit code.
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signal.Notify(signals, syscall.SIGHUP)
	}
	go func() {
		cancel(cli.Signal{Signal: (<-signals).(syscall.Signal)})
		// A closed terminal may send SIGHUP twice. Any other second signal ends the process at
		// once.
		signal.Ignore(syscall.SIGHUP)
		signal.Stop(signals)
	}()
	os.Exit(cli.Run(ctx, os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}
