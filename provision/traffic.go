package provision

// Traffic is what a run has taken of the network between here and the hosts.
type Traffic struct {
	Sent, Received int64 // bytes on the SSH connections' TCP streams
	Commands       int64 // that hosts were asked to run
}

// Traffic is what the session has cost so far, over all its connections.
func (c *Client) Traffic() Traffic {
	sum := c.fleet.Stats()
	return Traffic{sum.Sent, sum.Received, sum.Execs}
}
