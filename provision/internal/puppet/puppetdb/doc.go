// Package puppetdb is a read-only client of PuppetDB's query API v4. It uses the AST query language, which is the stable one.
//
// drover trusts the responses, so the client requires mutual TLS, or plain HTTP on loopback. Responses are limited in time and
// size. PuppetDB truncates a response when a query fails halfway; that is an error, never a shorter list.
package puppetdb
