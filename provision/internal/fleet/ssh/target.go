package ssh

import (
	"context"
	"os"
	"os/user"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

// Become is the method of becoming root on a host.
type Become string

// The methods. BecomeNone means that the SSH user is root, and BecomeSudo that commands run through sudo.
const (
	BecomeNone Become = "none"
	BecomeSudo Become = "sudo"
)

// Target is a host to connect to. Empty fields come from ssh_config, then from ssh's defaults. ssh_config is evaluated for Name
// if a block other than `Host *` matches it, and otherwise for Address.
type Target struct {
	Name    string // in the inventory
	Address string // in the inventory; a HostName in ssh_config overrides it

	User         string
	Port         int
	Become       Become // "" is BecomeNone
	Jump         string // jump hosts in ProxyJump syntax; "none" overrides ssh_config
	IdentityFile string // must be readable, unlike those of ssh_config
	KnownHosts   string // a known_hosts file; if empty, those from ssh_config or ssh's defaults
	HostKey      string // pinned: "ssh-ed25519 AAAA…"; then no known_hosts is read

	// SudoPassword gives sudo's password; nil means that sudo must not ask. It is sent when
	// sudo asks for it, and only then.
	SudoPassword func(ctx context.Context) (string, error)
	// Attested returns the host's keys from a source such as PuppetDB. It may be nil, and is not called if HostKey is set.
	Attested func(ctx context.Context) Attestation
	// Watch is called when the phase changes and whenever data arrives from the host. It must be safe for concurrent use, and may be
	// nil.
	Watch func(Phase)
}

// Phase says what a connection attempt is waiting for. It is reported to Target.Watch.
type Phase int

// The phases.
const (
	Preparing Phase = iota // not the host itself: a jump host, a passphrase or a backoff
	Dialing                // the TCP connection
	Reading                // data from the host
)

func (t Target) notify(p Phase) {
	if t.Watch != nil {
		t.Watch(p)
	}
}

// Options are what all connections of a run share. The zero value is usable.
type Options struct {
	// ConfigFiles replace ~/.ssh/config and /etc/ssh/ssh_config, as `ssh -F` does.
	// Unlike those they have to exist.
	ConfigFiles []string
	// Home is the user's home directory. It defaults to $HOME or, if that is unset as under Puppet, to the user database.
	Home string
	// AgentSocket is the socket of ssh-agent. It defaults to $SSH_AUTH_SOCK; "none" disables the agent.
	AgentSocket string
	// Passphrase prompts for the passphrase of an identity file; nil disables prompting. It is called only when a host accepts a key
	// that the agent does not hold, and again after a wrong answer. It may block, and may be called concurrently for different
	// files.
	Passphrase func(ctx context.Context, file string) ([]byte, error)
	// Keys caches decrypted keys. If it is nil, each host prompts again.
	Keys *Keys

	DialTimeout       time.Duration // for connecting and authenticating to one hop; 20 s when 0
	BusyTimeout       time.Duration // how long to retry a busy sshd; a minute when 0
	KeepAliveInterval time.Duration // 15 s when 0
	KeepAliveCount    int           // silent intervals until a connection is dead; 3 when 0
	StallTimeout      time.Duration // how long an upload may make no progress; 60 s when 0
	// Factor stretches these defaults and the limits of commands. Scripts get it as DROVER_FACTOR.
	Factor wait.Factor

	// Files caches local SSH files. If it is nil, they are read for each host.
	Files *Files
	// Jumps shares the connections to jump hosts; nil gives each host its own.
	Jumps *Jumps
	// Trace is called after every command.
	Trace func(Trace)
}

// Trace describes a finished command. It holds no secrets.
type Trace struct {
	Host  string
	Cmd   string
	Start time.Time
	Took  time.Duration
	Exit  int
	Err   error // why there is no exit code
	// Sent and Received are the bytes of stdin, and of both outputs. For a file over
	// SFTP Sent is what moved in both directions.
	Sent, Received int64
}

func (o Options) withDefaults() Options {
	if o.Home == "" {
		o.Home = os.Getenv("HOME")
	}
	if o.Home == "" {
		if u, err := user.Current(); err == nil {
			o.Home = u.HomeDir
		}
	}
	if o.Keys == nil {
		o.Keys = &Keys{}
	}
	if o.AgentSocket == "" {
		o.AgentSocket = os.Getenv("SSH_AUTH_SOCK")
	}
	if o.DialTimeout == 0 {
		o.DialTimeout = o.Factor.Times(20 * time.Second)
	}
	if o.BusyTimeout == 0 {
		o.BusyTimeout = o.Factor.Times(time.Minute)
	}
	if o.KeepAliveInterval == 0 {
		o.KeepAliveInterval = 15 * time.Second
	}
	if o.KeepAliveCount == 0 {
		o.KeepAliveCount = 3 * max(int(o.Factor), 1)
	}
	if o.StallTimeout == 0 {
		o.StallTimeout = o.Factor.Times(time.Minute)
	}
	return o
}
