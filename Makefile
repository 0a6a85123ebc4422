# drover's make targets. README.md names the two that matter first: test, demo.

export GO ?= go
# sudo drops what users add to their PATH; this is where go's own installer puts it.
export PATH := $(PATH):/usr/local/go/bin

# Everything is compiled in one way, the lab's components too, so that no package is compiled twice.
export CGO_ENABLED := 0
export GOFLAGS     := $(sort $(filter-out -run=% -skip=%,$(shell PATH='$(PATH)' $(GO) env GOFLAGS)) -trimpath -gcflags=all=-dwarf=false)

# What a target tests is fixed: see inventory/tiertest. SEED=… repeats a run of the soak.
export DROVER_SEED := $(or $(SEED),1)
export RAPID_SEED  := $(DROVER_SEED)
unexport DROVER_REAL DROVER_SOAK

LAB      := bin/drover-lab
SOURCES  := cmd examples inventory manifests provision
BINARIES := DROVER='$(CURDIR)/bin/drover' DROVER_LAB='$(CURDIR)/$(LAB)'
FORMAT   := pkgname
# Tests wait for much of their time, so one more package runs than there are processors.
AT_ONCE  := $(shell expr $$(nproc 2>/dev/null || echo 2) + 1)
TEST      = $(GO) tool gotestsum --format $(FORMAT) --format-hide-empty-pkg --hide-summary skipped --jsonfile bin/test/$@.json -- -vet=off -count=1 -p $(AT_ONCE) -timeout 60m
# The packages in which grep, with these arguments, finds something. The lab suites are left out.
packages  = $$(grep -rlE --exclude-dir=labtest --exclude-dir=testdata $(1) $(SOURCES) | sed 's|^|./|; s|/[^/]*$$||' | sort -u)

.PHONY: help build release root part tools components test ci lint test-real test-lab test-race test-part due soak bench lab demo demo-down golden fuzz cover clean

help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' Makefile | sed -E 's/^([a-z-]+):.*## (.*)/\1\t\2/' | expand -t 14

# With GOGC=400 the compiler collects less garbage, which saves a fifth of its time.
build: ## build the binaries into bin/
	GOGC=400 $(GO) build -ldflags '-s -w' -o bin/ ./cmd/...
	@[ -z "$$SUDO_UID" ] || [ "$$(id -u)" != 0 ] || chown -R "$$SUDO_UID:$$SUDO_GID" bin # so that it can be built without sudo

release: ## write packages, archives, SBOMs and SHA256SUMS of this commit into bin/release
	.ci/release bin/release
	@.ci/soak due | sed 's/^/due in the soak: /'

root:
	@[ "$$(id -u)" = 0 ] || { echo "this installs packages or makes machines: run it with sudo. make test needs no root."; exit 1; }

tools: root ## install the Debian packages that make ci needs (root)
	@.ci/tools

components: tools build ## compile Kubernetes, etcd and the rest for the tests, once (root)
	$(LAB) components build

test: build ## unit tests, scripts of the real binary, simulated fleets; needs only Go and a shell
	@$(BINARIES) $(TEST) $(call packages,--include='*_test.go' '^func (Test|Example|Fuzz)')

ci: root ## test, lint, test-real and test-lab, with what they need (root)
	@.ci/tiers test tools lint components test-real test-lab

# The scripts that drover embeds have no #! line. Their variables come from a header and from each other.
lint: ## gofmt, shellcheck, go vet, staticcheck
	@unformatted=$$("$$($(GO) env GOROOT)/bin/gofmt" -l $(SOURCES)) && [ -z "$$unformatted" ] || { echo "gofmt would change:"; echo "$$unformatted"; exit 1; }
	@command -v shellcheck >/dev/null || { echo "shellcheck is missing: 'sudo make tools' installs it on Debian"; exit 1; }
	shellcheck $$(grep -rl '^#!' .ci) $$(find examples findings -name '*.sh')
	shellcheck --shell=sh --exclude=SC2034,SC2154 $$(find cmd inventory manifests provision -name '*.sh')
	GOGC=400 $(GO) vet ./...
	GOGC=400 $(GO) tool staticcheck ./...

REAL := --include='*_test.go' 'tiertest\.(IsReal|(Real|Root|Program|Component).[^b])'
test-real: components ## the packages with tests against real programs: etcd, API server, sshd, BIRD, dnf, Puppet (root)
	DROVER_REAL=1 $(BINARIES) $(TEST) $(call packages,$(REAL))

# One lab at a time. The lab's own suite comes first: drover is only worth trying on a lab that works.
test-lab: AT_ONCE := 1
test-lab: FORMAT := standard-verbose
test-lab: components ## the lab tests of make ci, or those that match RUN=… (root)
	run='$(value RUN)' && run=$${run:-$$(.ci/soak pattern ci)} && DROVER_REAL=1 $(BINARIES) $(TEST) -run "$$run" ./cmd/drover-lab/labtest ./cmd/drover/labtest
	@grep -q '"Test":' bin/test/$@.json || { echo "no lab test matches RUN: .ci/parts has their names"; exit 1; }

GOROUTINES := --include='*.go' --exclude='*_test.go' '^[[:space:]]*go [a-z]|\.(Go|AfterFunc)\>|"sync(/atomic)?"'
test-race: components ## the race detector: packages with goroutines or locks, and the whole binary on simulated fleets (root)
	CGO_ENABLED=1 GOGC=400 $(GO) build -race -ldflags '-s -w' -o bin/race/ ./cmd/drover
	GORACE='halt_on_error=1 atexit_sleep_ms=0' DROVER='$(CURDIR)/bin/race/drover' $(TEST) -run '^TestBaseline$$' ./cmd/drover/simtest
	CGO_ENABLED=1 DROVER_REAL=1 $(BINARIES) $(TEST) -race -skip '^TestRealScheduler$$' $(call packages,$(GOROUTINES))

part:
	@.ci/soak known '$(PART)'

test-part: part components ## one PART=… of the soak, with SEED=…, on the files as they are, without a record (root)
	@.ci/tools soak
	@$(BINARIES) .ci/soak test '$(PART)'

due: ## list the parts of the soak that have not passed on this code
	@.ci/soak due

soak: root ## run the due parts on the last commit, and record them; MINUTES=… limits the time, PART=… names parts (root)
	@.ci/soak run $(PART)

bench: build ## figures, beside those in .ci/figures; RUN=… picks benchmarks, RECORD=1 writes the table (root)
	@DROVER_REAL=1 $(BINARIES) .ci/bench

lab: build ## bring up the example lab
	$(LAB) up examples/lab

demo: build ## see the main job: machines, a cluster on them, a request through a BIG-IP
	@examples/lab/demo.sh

demo-down: ## take the demo down
	$(LAB) --lab lab down

golden: ## rewrite golden files from what is rendered now
	for p in $$(grep -rl --include=*_test.go 'flag.Bool("update"' inventory manifests provision cmd | xargs -n1 dirname | sort -u); do $(GO) test ./$$p -update || exit 1; done

fuzz: ## fuzz the parsers, 30 s each
	$(GO) test ./inventory -run '^$$' -fuzz FuzzLoad -fuzztime 30s
	$(GO) test ./provision/plan -run '^$$' -fuzz FuzzDecode -fuzztime 30s

cover: build ## test coverage of make test
	$(BINARIES) $(GO) test -timeout 60m -coverprofile=bin/cover.out ./... && $(GO) tool cover -func=bin/cover.out | tail -1

clean: ## remove what was built here; labs and their cache stay
	rm -rf bin
