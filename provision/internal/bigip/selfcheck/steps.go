package selfcheck

import "context"

// need is what a step cannot do without, in the words that say why it is skipped.
type need string

const (
	api      need = "the BIG-IP has no services block"
	loggedIn need = "there is no login"
	loaded   need = "the partition was not read"
	made     need = "the Service was not made"
	saveFlag need = "only with --save"
	shell    need = `only with manage = "ssh"`
	routing  need = "the routing shell was not read"
	bgpFlag  need = "only with --bgp"
	entered  need = "the peer-group was not entered"
)

type step struct {
	name string
	// unproven is what drover sends or expects in it, and no recording or client of F5 shows.
	unproven string
	needs    []need
	gives    need
	writes   bool
	cleans   bool // it also runs when the test is interrupted
	run      func(*run, context.Context) error
}

func steps() []step {
	reads, partition, service := []need{api, loggedIn}, []need{api, loaded}, []need{api, made}
	return []step{
		{name: "log in", needs: []need{api}, gives: loggedIn, run: (*run).logIn, unproven: "the login provider tmos, for a user of LDAP or TACACS"},
		{name: "give a token back", needs: reads, run: (*run).giveBack, unproven: "a Manager deletes its own token"},
		{name: "read the system's state", needs: reads, run: (*run).readSystem, unproven: "a Manager reads sys/ready, auth/partition and cm/failover-status"},
		{name: "read the user's role", needs: reads, run: (*run).readRole, unproven: "a Manager reads its own auth/user"},
		{name: "read the pair's state", needs: reads, run: (*run).readPair, unproven: "a Manager reads cm/sync-status, the device group's stats and sys/folder"},
		{name: "read the partition", needs: reads, gives: loaded, run: (*run).readPartition, unproven: "$top and $skip together with $filter and expandSubcollections"},
		{name: "read in pages", needs: partition, run: (*run).readPages},
		{name: "read what is absent", needs: partition, run: (*run).readAbsent},
		{name: "read the routing shell", needs: []need{shell}, gives: routing, run: (*run).readRouting},

		{name: "remove what an earlier run left", needs: partition, writes: true, run: (*run).clear},
		{name: "make a Service", needs: partition, gives: made, writes: true, run: (*run).makeService},
		{name: "read it back", needs: service, writes: true, run: (*run).readBack,
			unproven: "a monitor's request with ? and & reads back as sent; a part of an HTTP profile's enforcement can be set"},
		{name: "monitors come to a result", needs: service, writes: true, run: (*run).awaitMonitors},
		{name: "read the counters", needs: service, writes: true, run: (*run).readCounters, unproven: "$select on virtual/stats"},
		{name: "add, drain and delete members", needs: service, writes: true, run: (*run).changeMembers, unproven: "a node gets no description from its member"},
		{name: "provoke refusals", needs: service, writes: true, run: (*run).provoke},
		{name: "use a node of others", needs: service, writes: true, run: (*run).useOthersNode},
		{name: "change it in place", needs: service, writes: true, run: (*run).changeInPlace, unproven: `"monitor": "none" takes a pool's monitor away`},
		{name: "keep a TCP profile of others", needs: service, writes: true, run: (*run).keepProfile},
		{name: "move it to another address", needs: service, writes: true, run: (*run).move},
		{name: "save and sync", needs: []need{api, saveFlag, made}, writes: true, run: (*run).save, unproven: "a Manager saves its partition, and syncs the pair"},
		{name: "remove all", needs: partition, writes: true, cleans: true, run: (*run).clear},
		{name: "save and sync the removal", needs: []need{api, saveFlag, loaded}, writes: true, cleans: true, run: (*run).save},

		{name: "enter a peer-group", needs: []need{shell, bgpFlag, routing}, gives: entered, writes: true, run: (*run).enterGroup,
			unproven: "timers, prefix-list and maximum-prefix with warning-only on a peer-group; lines on imish's standard input"},
		{name: "change its password", needs: []need{shell, bgpFlag, entered}, writes: true, run: (*run).changePassword,
			unproven: "`no neighbor GROUP password` also clears the members' passwords"},
		{name: "enter a wrong line", needs: []need{shell, bgpFlag, entered}, writes: true, run: (*run).enterWrongLine},
		{name: "remove the peer-group", needs: []need{shell, bgpFlag, routing}, writes: true, cleans: true, run: (*run).removeGroup},
	}
}

// Unproven returns, as pairs of a step's name and a text, what drover relies on although no source shows it.
func Unproven() (all [][2]string) {
	for _, s := range steps() {
		if s.unproven != "" {
			all = append(all, [2]string{s.name, s.unproven})
		}
	}
	return all
}
