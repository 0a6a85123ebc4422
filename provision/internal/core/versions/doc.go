// Package versions determines which component versions a cluster runs, and which upgrade comes next. A version that the
// inventory does not set stays unchanged, even if a newer drover has a different default.
package versions
