// Package sim groups the fakes that tests of several floors and the lab use: one host (hosttest), hosts that a whole
// cluster comes up on (fleettest), a BIG-IP (bigiptest) and a PuppetDB (puppetdbtest). drover itself imports none of
// them.
package sim
