package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// This file renders the messages about BIG-IPs with manage = "manual". drover does not log in to those: an operator
// pastes the BGP commands. A plan.ByHand describes one such BIG-IP as the hosts see it. Up lists the hosts that
// have a BGP session with it, Missing those that do not, and Enter the commands that add the missing sessions.

// byHand returns the commands to enter on each manually configured BIG-IP, to be shown below a plan. They
// are not indented, so that they can be pasted.
func byHand(all []plan.ByHand) string {
	var blocks, lines string
	for _, one := range all {
		if len(one.Enter) == 0 {
			lines += "\n" + unverified(one)
			continue
		}
		blocks += fmt.Sprintf("\n\nby hand on %s: %s.\n%s\nOnce the hosts are ready, apply waits up to %s for that.\n\n%s",
			one.BigIP, lacking(one), enter(one), inventory.Seconds(one.WaitSeconds).Text(), strings.Join(one.Enter, "\n"))
	}
	if blocks != "" && lines != "" {
		blocks += "\n"
	}
	return blocks + lines
}

// lacking describes which hosts have no BGP session with the BIG-IP.
func lacking(one plan.ByHand) string {
	hosts := len(one.Up) + len(one.Missing)
	if len(one.Up) == 0 {
		return fmt.Sprintf("none of %s has a session with it", listing.Count(hosts, "host"))
	}
	verb := "have"
	if len(one.Missing) == 1 {
		verb = "has"
	}
	return fmt.Sprintf("%d of %s %s no session with it: %s", len(one.Missing), listing.Count(hosts, "host"), verb, listed(one.Missing))
}

// enter returns the instructions that precede the commands. If no host has a session, the commands are the complete
// BGP configuration. Otherwise they only add the missing neighbors.
func enter(one plan.ByHand) string {
	if len(one.Up) == 0 {
		return "This is all of its side. If BGP runs there already, leave out the router-id: a new one ends all sessions.\nLeave out the neighbor line with prefix-list where hosts announce more than the cluster's own networks."
	}
	return "Enter there what follows; what it has already stays as it is.\nSee that its maximum-prefix ends with warning-only: else a host that announces many services loses its session."
}

// byHandAtTheEnd returns the note, below a run's result, that manually configured BIG-IPs were not
// verified.
func byHandAtTheEnd(all []plan.ByHand) string {
	var b strings.Builder
	for _, one := range all {
		if len(one.Missing) == 0 {
			fmt.Fprintf(&b, "\n%s", unverified(one))
			continue
		}
		fmt.Fprintf(&b, "\n%s is managed by hand: %s; its own side is unverified.\n`drover bgp render %s` prints what to enter there.",
			one.BigIP, lacking(one), one.BigIP)
	}
	return b.String()
}

// unverified returns the message for a BIG-IP with which all hosts report a BGP session. drover does not log in
// to a manually configured BIG-IP, so it cannot verify that side.
func unverified(one plan.ByHand) string {
	return fmt.Sprintf("%s is managed by hand: its sessions with %s are up as those see them; its own side is unverified.", one.BigIP, listing.Count(len(one.Up), "host"))
}
