// Package history stores a log of runs on the masters: user, time, command, inventory, changes and outcome.
package history
