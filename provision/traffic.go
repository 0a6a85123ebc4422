package provision

// Traffic is the network usage between this machine and the hosts.
type Traffic struct {
	Sent, Received int64 // bytes on the SSH connections' TCP streams
	Commands       int64 // commands run on hosts
}

// Traffic returns the total of all connections so far.
func (c *Client) Traffic() Traffic {
	sum := c.fleet.Stats()
	return Traffic{sum.Sent, sum.Received, sum.Execs}
}
