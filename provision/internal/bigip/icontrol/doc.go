// Package icontrol is a client of iControl REST, the management API of a BIG-IP.
//
// It keeps one token, verifies the device's certificate, and sorts the device's answers into a few
// errors. A device whose daemons restart answers 404 for objects that it has, so ErrAbsent is
// returned only for what a device that is ready does not find.
package icontrol
