package hosttest

import (
	"fmt"
	"math/rand/v2"
	"net"
)

// FreePort returns an unused TCP port for a program that will listen on it later. The port is below
// the ephemeral range (32768 and up), so the kernel does not assign it in the meantime.
func FreePort() (int, error) {
	const first, last, tries = 20000, 31999, 100
	var err error
	for range tries {
		port := first + rand.IntN(last-first+1)
		var l net.Listener
		if l, err = net.Listen("tcp", fmt.Sprintf(":%d", port)); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("no free port: %w", err)
}
