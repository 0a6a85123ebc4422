// Package loop says what a control loop of drover's controller is, and what it is given.
package loop
