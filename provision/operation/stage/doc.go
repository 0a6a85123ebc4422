// Package stage is `drover artifacts stage`: it puts programs and images on the hosts before they are needed.
package stage
