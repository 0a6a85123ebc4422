// Package runlog writes a JSON Lines file for each run: a header, every event, every command sent
// to a host, and the exit code. Lines are written whole and unbuffered, so a log without the exit
// code belongs to a run that was killed.
package runlog
