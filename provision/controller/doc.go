// Package controller is `drover controller`, the service that drover installs on the masters. It looks after a
// cluster between two runs of drover. The masters elect a leader by a Lease, and the leader runs the control
// loops. Each loop is a package below this one. A cluster serves on without the controller.
package controller
