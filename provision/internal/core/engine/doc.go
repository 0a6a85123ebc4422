// Package engine executes a plan as a graph. Each change starts as soon as the changes that it
// depends on are done; hosts do not wait for each other. After each change, the engine observes the
// resource again and compares it with the wanted state.
package engine
