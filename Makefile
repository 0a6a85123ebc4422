# drover's make targets. README.md names the two that matter first: test, demo.

GO      ?= go
# sudo drops what users add to their PATH; this is where go's own installer puts it.
export PATH := $(PATH):/usr/local/go/bin
LAB     := bin/drover-lab
TESTSUM := $(GO) tool gotestsum
# One seed a day, printed with every run; a failure is repeated with SEED=….
SEED    ?= $(shell date +%Y%m%d)
# The lab suites make real machines: they need root on Linux.
CAN_LAB := $(shell [ "$$(uname -s)" = Linux ] && [ "$$(id -u)" = 0 ] && echo yes)

.PHONY: help build test test-short unit-test race-test fleet-test lab-test soak bench lab demo demo-down lint golden fuzz cover clean tools release

help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' Makefile | sed -E 's/^([a-z-]+):.*## (.*)/\1\t\2/' | expand -t 14

# Compiled in one way, so that no package is compiled twice; the race detector's way is another.
# With GOGC=400 the compiler collects less garbage, which saves a fifth of its time.
PLAIN   := CGO_ENABLED=0 GOFLAGS='$(GOFLAGS) -trimpath'

build: ## build the binaries into bin/
	$(PLAIN) GOGC=400 $(GO) build -ldflags '-s -w' -o bin/ ./cmd/...
	@[ -z "$$SUDO_UID" ] || chown -R "$$SUDO_UID:$$SUDO_GID" bin # so that it can be built without sudo

release: ## write packages, archives, SBOMs and SHA256SUMS of this commit into bin/release
	.ci/release bin/release

tools: # what the tests need of this machine, where it can be installed
	@.ci/tools

lint: ## gofmt, go vet, staticcheck
	@unformatted=$$(gofmt -l cmd examples inventory manifests provision); [ -z "$$unformatted" ] || { echo "gofmt would change:"; echo "$$unformatted"; exit 1; }
	$(PLAIN) $(GO) vet ./...
	$(PLAIN) $(GO) tool staticcheck ./...

test-short: tools build lint ## unit tests and scripts of the real binaries, under a minute
	$(GO) test -race -short ./...

# Unit tests talk to real components where the lab has built them, so that comes
# first. What was skipped, and why, is in the summary at the end.
test: tools build lint ## everything: unit tests, scripts, and as root on Linux the lab suites
ifeq ($(CAN_LAB),yes)
	$(LAB) components build
	@SEED=$(SEED) .ci/suites unit-test lab-test
else
	@.ci/suites unit-test
	@echo "left out: the lab suites (real machines), which need root on Linux"
endif

# The lab first: drover is only worth trying on a lab that keeps its promises.
SUITES  := ./cmd/drover-lab/labtest ./cmd/drover/labtest
LAB_ENV  = $(PLAIN) DROVER_LAB=$(CURDIR)/$(LAB) DROVER=$(CURDIR)/bin/drover DROVER_SEED=$(SEED)
RESULTS  = --jsonfile bin/test/$@.json

# Simulated fleets wait for most of their time, and drover is a process of its own there: the
# race detector would only watch the simulation. So they run beside the rest, without it. So does
# what only counts, in full; with the race detector it runs as well, on fewer sets, and without the
# real scheduler. lint has run go vet.
FLEETS := ./cmd/drover/fleetbench
COUNTS := ./provision/internal/placement

unit-test: build # all but the lab suites
	@$(MAKE) --no-print-directory -j2 race-test fleet-test

race-test:
	GOFLAGS='$(GOFLAGS) -trimpath' DROVER=$(CURDIR)/bin/drover $(TESTSUM) --format pkgname $(RESULTS) -- -race -vet=off -skip '^TestRealScheduler$$' -timeout 30m $$($(GO) list ./... | grep -v -e /labtest$$ -e $(FLEETS:.%=%)$$)

fleet-test:
	$(PLAIN) DROVER=$(CURDIR)/bin/drover $(TESTSUM) --format pkgname $(RESULTS) -- -vet=off -timeout 30m $(FLEETS) $(COUNTS)

lab-test: build ## the lab suites alone; RUN=… picks tests, whatever their turn
	@echo "seed $(SEED)"; mkdir -p bin/test
	$(LAB_ENV) $(TESTSUM) --format standard-verbose $(RESULTS) -- -count=1 -p 1 -timeout 70m -run '$(RUN)' $(SUITES)

soak: build ## full counts, in parts of at most an hour: PART=… runs one, else they are listed
	@$(LAB_ENV) .ci/soak $(PART)

bench: build ## figures: simulated fleets of a thousand hosts, capacity of five thousand, real sshds, Ansible's time beside drover's; how long labs and clusters take to come up, by phase, what they use, and kubeadm's time beside drover's
	DROVER=$(CURDIR)/bin/drover $(GO) test -count=1 -run '^$$' -bench . -benchtime 1x -timeout 90m ./cmd/drover/fleetbench
	$(GO) test -count=1 -run '^$$' -bench . -benchtime 3x -timeout 60m ./provision/internal/capacity
	$(GO) test -count=1 -run '^$$' -bench . -benchtime 1x -timeout 60m ./provision/controller/loadbalancer
	$(LAB_ENV) $(GO) test -count=1 -run '^$$' -bench . -benchtime 3x -timeout 60m ./cmd/drover-lab/labtest
	$(LAB_ENV) $(GO) test -count=1 -run '^$$' -bench . -benchtime 1x -timeout 60m ./cmd/drover/labtest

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

cover: ## test coverage of the unit tests
	$(GO) test -short -coverprofile=bin/cover.out ./... && $(GO) tool cover -func=bin/cover.out | tail -1

clean: ## remove what was built here; labs and their cache stay
	rm -rf bin
