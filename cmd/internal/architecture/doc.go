// Package architecture has only tests. They check all non-test code of the module against
// its structural rules: what a package may import, what may print or change an observation,
// how large a type may grow, and which phrases comments and messages avoid.
package architecture
