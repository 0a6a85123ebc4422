package labtest

import (
	"os"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// stateDir keeps the suites' labs apart from a user's and from drover-lab's own
// suites'.
const stateDir = "/var/lib/drover-clustertest"

func named(name, net string) lab {
	return lab{labkit.Lab{StateDir: stateDir, Name: name, Net: net}}
}

// The suites' labs; each has a /24 of its own.
var (
	oneLab      = named("dt-one", "10.94.0")
	threeLab    = named("dt-three", "10.94.1")
	killLab     = named("dt-kill", "10.94.2")
	benchLab    = named("dt-bench", "10.94.3")
	manualLab   = named("dt-manual", "10.94.4")
	kubeadmLab  = named("dt-kubeadm", "10.94.5")
	secretsLab  = named("dt-secrets", "10.94.7")
	fanOutLab   = named("dt-fanout", "10.94.14")
	portsLab    = named("dt-ports", "10.94.9")
	worldsLab   = named("dt-worlds", "10.94.10")
	mastersLab  = named("dt-masters", "10.94.16")
	nodesLab    = named("dt-nodes", "10.94.17")
	harmLab     = named("dt-harm", "10.94.19")
	oddLab      = named("dt-odd", "10.94.20")
	servesLab   = named("dt-serves", "10.94.27")
	puppetLab   = named("dt-puppet", "10.94.18")
	truthLab    = named("dt-truth", "10.94.31")
	servicesLab = named("dt-services", "10.94.32")

	recoveryLab    = named("dt-recovery", "10.94.45")
	fullLab        = named("dt-full", "10.94.43")
	autoscaleLab   = named("dt-autoscale", "10.94.38")
	stockLab       = named("dt-stock", "10.94.52")
	conformanceLab = named("dt-conformance", "10.94.53")
	companyLab     = named("dt-company", "10.94.60")
	accidentLab    = named("dt-accident", "10.94.50")
)

var suite = labkit.Suite{
	Name:     "drover-clustertest",
	StateDir: stateDir,
	Binaries: []string{"DROVER_LAB", "DROVER"},
	Labs: []labkit.Lab{
		oneLab.Lab, threeLab.Lab, killLab.Lab, benchLab.Lab, manualLab.Lab, kubeadmLab.Lab,
		secretsLab.Lab,
		fanOutLab.Lab,
		portsLab.Lab,
		worldsLab.Lab,
		mastersLab.Lab,
		nodesLab.Lab,
		harmLab.Lab,
		oddLab.Lab,
		fullLab.Lab,
		servesLab.Lab,
		puppetLab.Lab,
		truthLab.Lab,
		recoveryLab.Lab,
		servicesLab.Lab,
		autoscaleLab.Lab,
		accidentLab.Lab,
		stockLab.Lab,
		companyLab.Lab,
		conformanceLab.Lab,
	},
}

func TestMain(m *testing.M) { os.Exit(suite.Main(m)) }
