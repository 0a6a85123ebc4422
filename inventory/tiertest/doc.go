// Package tiertest tells a test which tier runs it, and with which seed. It is the only place where a test is skipped.
//
//	make test        needs Go and a shell. Tests that call Real, Root, Program or Component are left to the next tier.
//	make test-real   sets DROVER_REAL. What a test needs and does not find fails it.
//	make soak        sets DROVER_SOAK, for full counts, and a new DROVER_SEED.
//
// So what runs depends on the tier alone: not on the date, the user, or what is installed.
// The package lives here because the tests of every folder may import from inventory.
package tiertest
