// Command drover-lab creates a test environment for a drover inventory on one Linux host: systemd-nspawn
// machines, BGP routers that stand in for BIG-IPs, their network, and a mirror of the cluster's software.
package main

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/imish"
	"github.com/droverctl/drover/cmd/drover-lab/internal/cli"
)

func main() {
	// Lab routers run this binary under the name imish, to emulate the BIG-IP's routing shell.
	if filepath.Base(os.Args[0]) == "imish" {
		os.Exit(imish.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// A second signal ends the program at once.
	context.AfterFunc(ctx, stop)
	os.Exit(cli.Run(ctx, os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}
