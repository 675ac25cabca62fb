# One-line forwards: each target is the command to type without make.
# A step of .ci/run that has the name of a target does the same job, at the size that suits CI.
# `make test` needs Go, make and a POSIX shell, such as Git Bash on Windows.

GO   ?= go
TOOL  = $(GO) tool -modfile=tools/go.mod
# executions a fuzz target, some seconds each; a count, since a run by the clock may end in a
# spurious "context deadline exceeded"
FUZZ ?= 50000x
PKG  ?= ./...

# Property tests draw the same cases in each run. RAPID_SEED=0 draws others.
export RAPID_SEED ?= 20261220

# The compiler takes less CPU if it collects garbage less often.
export GOGC ?= 400

# All targets share their builds with CI. A plain "make test" shares them with "go run ./cmd/hearsay demo" instead.
# It also leaves out the medium tests; see internal/lab/testsize.
ifneq ($(MAKECMDGOALS)$(LARGE_TESTS),test)
export GOFLAGS := $(shell tools/goflags)
else
export SMALL_TESTS ?= 1
endif

.PHONY: check test race lint pin vuln fuzz stores fleet spot swarm canary mutants model bench benchstat e2e golden cross test32 picture packages tag fmt

check: ## the rules of the tree; tests and the linter for the edited packages
	tools/check

# The linter has vet.
test: ## the small tests of all packages; SMALL_TESTS= adds the medium tests, and LARGE_TESTS=1 runs all
	$(GO) test -vet=off -p $$(tools/jobs) -parallel $$(tools/jobs) $(PKG)

# The detector would make each of the hundreds of commands in the scripts of cmd/hearsay sleep for a
# second at its end.
race: ## the packages with goroutines under the race detector; needs a C compiler
	packages=$$(tools/concurrent $(PKG)) && CGO_ENABLED=1 GORACE=atexit_sleep_ms=10 $(GO) test -race -vet=off -timeout=40m $$packages

lint: ## the rules of .golangci.yml; the first run builds the linter
	tools/lint $(if $(filter ./...,$(PKG)),,.)

pin: ## make pin MODULE=compat/memberlist lets a module for users require the newest commit of main in this branch
	tools/pin $$(git merge-base HEAD main) $(or $(MODULE),$(error name the MODULE that needs something new from the root module))

vuln: ## known vulnerabilities in what users install and import; needs vuln.go.dev, so only the nightly workflow runs it
	for module in . $$(tools/pin --list); do tools/pinned $$module run golang.org/x/vuln/cmd/govulncheck@latest ./... || exit; done

fuzz: ## each fuzz target for FUZZ executions, from its corpus
	tools/fuzz $(FUZZ) $(PKG)

PLANS ?= 1500
stores: ## KV stores without the rest of the protocol, for PLANS random seeds
	$(GO) run ./internal/sim/stores/run -runs=$(PLANS)

WEEKS ?= 5
FLEET ?= 10
fleet: ## WEEKS in the life of FLEET members, of which a third is replaced each day
	$(GO) test ./sim -count=1 -timeout=0 -v -run TestAFleetDoesNotGrow -args -weeks=$(WEEKS) -fleet=$(FLEET)

HOURS ?= 720
spot: ## HOURS in the life of a fleet that loses half of its hosts in each
	LARGE_TESTS=1 $(GO) test ./sim -count=1 -timeout=0 -v -run TestASpotFleet -args -hours=$(HOURS)

swarm: ## random faults for five minutes, on seeds that follow from the commit
	$(GO) run ./cmd/hearsay sim swarm --seed=$$(tools/seed) --for=5m --marks

canary: ## a handful of broken builds, each of which the swarm must catch
	$(GO) run ./internal/lab/mutants/run map-order never-refute heal-off malformed-panics suspicion-zero budget-off harmless-memory

mutants: ## every broken build until it is caught
	$(GO) run ./internal/lab/mutants/run

model: ## the model of claims, exhaustively, and its mutants; needs spin and a C compiler
	test/model/check

bench: ## benchmarks of our own packages; compare two runs with benchstat
	GOGC=100 $(GO) test -run '^$$' -bench . -benchmem $(PKG)

benchstat: ## make benchstat OLD=file NEW=file
	$(TOOL) benchstat $(OLD) $(NEW)

e2e: ## real processes in network namespaces; needs root, ip and nft
	GOGC= $(GO) test -tags e2e -count=1 -v ./test/e2e ./internal/lab/netlab/...

golden: ## rewrite the golden files; commit only what you can explain
	tools/golden $(PKG)

cross: ## build and vet for every system and architecture we support
	tools/cross $(PKG)

# The tests of large messages hold more than 1 GB, and five times that does not fit into 32 bits.
ARCH32 ?= 386
test32: ## the core where int has 32 bits; ".ci/run test32" uses an emulator if it must
	GOGC=100 LARGE_TESTS=1 GOARCH=$(ARCH32) $(GO) test -timeout=80m ./member/... ./internal/wire/... ./internal/core/...

picture: ## the pictures in the documentation; needs chromium and npm
	cd test/e2e/browser && npm ci --no-audit --no-fund && $(GO) test -count=1 -run 'TestDemo|TestExplorer' . -args -pictures=../../../docs

tag: ## make tag VERSION=v1.2.3 tags all modules, and pushes nothing
	tools/tag $(VERSION)

packages: ## what operators install, in dist/: for eight platforms, or for PLATFORMS="linux/amd64 ..."
	cd deploy && $(GO) run . -platforms '$(PLATFORMS)'

fmt:
	$(TOOL) gofumpt -w .
