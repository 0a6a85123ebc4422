package inventory

// Puppet is the inventory's puppet block: how drover handles the Puppet agents on hosts that it changes.
type Puppet struct {
	Where Where `json:"-"` // position of the block in the inventory
	// Disable says whether drover disables a host's agent while it changes that host.
	Disable bool `json:"disable"`
	// Wait is how long drover waits for a running agent to finish.
	Wait Seconds `json:"wait_seconds"`
	// Hold is the time after which a host enables its agent by itself, if drover was interrupted.
	Hold Seconds `json:"hold_seconds"`
}

// agentWait and agentHold are the allowed ranges of Wait and Hold, in seconds. A Puppet run rarely finishes in
// less than the minimum wait.
var (
	agentWait = span{10, 4 * 60 * 60}
	agentHold = span{10 * 60, 24 * 60 * 60}
)

func decodePuppet(b *block, p *Puppet) {
	p.Where = b.where
	b.flag("disable", &p.Disable)
	b.duration("wait", &p.Wait, agentWait)
	b.duration("hold", &p.Hold, agentHold)
}
