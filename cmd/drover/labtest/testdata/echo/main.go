// Command echo serves HTTPS on port 8443, with the certificate of package httptest. /hostname answers with the
// host's name, and /echo is a WebSocket that sends back what it gets.
package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"

	"golang.org/x/net/websocket"
)

func main() {
	mux := http.NewServeMux()
	mux.HandleFunc("/hostname", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, os.Getenv("HOSTNAME")) })
	mux.Handle("/echo", websocket.Handler(func(c *websocket.Conn) { io.Copy(c, c) }))
	listener, err := net.Listen("tcp", ":8443")
	if err != nil {
		log.Fatal(err)
	}
	server := httptest.Server{Listener: listener, Config: &http.Server{Handler: mux}}
	server.StartTLS()
	select {}
}
