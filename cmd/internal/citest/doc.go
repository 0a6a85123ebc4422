// Package citest tests how drover is tested: that each test has a tier or a part of the soak, that each package is
// guarded, and the scripts in .ci.
package citest
