# What contributors and CI run. `make` lists the targets.

GO      ?= go
TOOL    := $(GO) tool -modfile=tools/go.mod
BIN     := bin/rollcall
# Compiling the linters takes minutes, so a packaged golangci-lint can be named instead. Make has its own default for LINT.
ifneq ($(filter default undefined,$(origin LINT)),)
LINT := $$($(TOOL) -n golangci-lint)
endif
# Time that each fuzz target runs in `make fuzz`.
FUZZTIME ?= 10s
# What `make bench` runs, how long and how often, and what it compares with.
BENCH     ?= .
BENCHTIME ?= 1s
COUNT     ?= 6
BASELINE  ?= test/bench/baseline.txt
# The drivers that `make compat` runs.
SDK      ?= all
# The last release. A clone without its history cannot compare with it.
RELEASED ?= $(shell cat test/released/commit)

# With -trimpath, what one checkout has compiled serves all others on the machine.
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath
# Without this, each process with the race detector sleeps for a second before it ends.
export GORACE  := atexit_sleep_ms=50 $(GORACE)

.DEFAULT_GOAL := help
.PHONY: help check build release release-test run check-foreground check-background test test-race test-outside test-models test-memory-limits test-packaging test-long golden fuzz bench bench-baseline bench-calls bench-fleet bench-sites test-memory test-faults test-kubernetes test-deployments compat compat-config examples lint-python generate console-libraries console-check console-demo screenshots vuln tidy fmt vet lint arch api-check generate-check tidy-check

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# Runs go test, and records the outcomes for the summary at the end of `make test` and `make check`.
RECORD := $(CURDIR)/bin/test-results
GOTEST := $(CURDIR)/bin/gotest $(RECORD)

# $(call skip,WHAT,WHY) says that a check does not run.
skip = echo "skipped $(1): $(2)"; $(GOTEST) skip "$(1)" "$(2)"

bin/gotest: $(wildcard test/gotest/*.go)
	$(GO) build -o $@ ./test/gotest

# $(call packages,A B) lists all packages but the trees A and B. Those in SLOW come first.
packages = $(filter-out $(addprefix ./,$(addsuffix %,$(1))),$(SLOW)) $$($(GO) list ./... | grep -vE $(foreach tree,$(1),-e '/$(tree)(/|$$)'))

# Recorded conversations last as long as they did; the others wait for disks and timers.
SLOW := ./server ./internal/cli ./test/sdk ./test/golden/... ./internal/storage/consensus

# These packages need real processes, outside programs or a browser, or they put a server under load.
OUTSIDE := deploy examples internal/frontend/console internal/tools/bench test/cluster test/compat test/deployments test/memory test/released test/sites test/upgrade

# Tests also wait, so more packages run than there are processors.
JOBS ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 2)))

# Compiling is half of the time of the tests, so all checks share one build, with and without the race detector. It has cheap
# password hashes, and overwrites the memory of ended requests. It takes a quarter less without the tables of debuggers and with
# one thread for each package. Linters use it too, and so do tests that build the program.
test check test-race test-outside test-models test-memory-limits test-packaging test-long golden arch lint api-check: \
  export GOFLAGS := $(GOFLAGS) -tags=cheaphash,grpcnotrace,poison '-gcflags=all=-dwarf=false -c=1'

# Outside a workspace, the modules bench and release would compile and lint this module again.
WORKSPACE := GOWORK=$(CURDIR)/bin/go.work

bin/go.work: go.mod bench/go.mod release/go.mod
	@mkdir -p bin && rm -f $@ && $(WORKSPACE) $(GO) work init . bench release

# A larger heap spares the compiler and the linters a sixth of their time.
test test-race test-outside test-models test-packaging lint api-check: export GOGC := 400

test: bin/gotest ## run the quick tests, which need only Go
	@rm -f $(RECORD)
	@$(GOTEST) skip "$(OUTSIDE), the modules bench and release" "make check runs it"
	@$(GOTEST) skip "the race detector, linters, and most seeds of the simulations" "make check runs it"
	@$(GOTEST) run -short -vet=off -p $(JOBS) -parallel 8 $(call packages,$(OUTSIDE) internal/arch); status=$$?; \
	$(MAKE) --no-print-directory arch || status=1; \
	$(GOTEST) summary && exit $$status

# `lint` includes go vet and checks the format, and the tests compare the generated files.
check: bin/gotest ## run the race detector, the simulations, the linters, a browser and real processes
	@rm -f $(RECORD)
	@$(MAKE) --no-print-directory -j 4 -k check-foreground check-background; status=$$?; \
	$(GOTEST) summary && exit $$status

check-foreground:
	@status=0; for target in test-race test-outside test-memory-limits; do $(MAKE) --no-print-directory $$target || status=1; done; exit $$status

# What does not depend on real time gets the processors while the other tests wait. Three of these run at once, because
# one alone leaves a processor idle.
check-background:
	@nice -n 19 $(MAKE) --no-print-directory -k lint test-models test-packaging lint-python console-check arch tidy-check

# Without the tables of debuggers, nearly a third of the file. Stack traces and profiles
# keep their names. `make build LDFLAGS=` keeps the tables, for delve and perf.
LDFLAGS ?= -s -w

# Without the pages of gRPC's own traces, which nothing here serves. Their templates would make the
# linker keep 5 MB of unused methods.
build: ## build bin/rollcall
	CGO_ENABLED=0 $(GO) build -trimpath -tags grpcnotrace -ldflags "$(LDFLAGS)" -o $(BIN) ./cmd/rollcall

# For fewer platforms: make release VERSION=v0.4.0 PLATFORMS=linux/amd64
release: ## build all files of a release into dist/ (VERSION=v0.4.0)
	cd release && $(GO) run . -version "$(VERSION)" -out ../dist $(if $(PLATFORMS),-platforms $(PLATFORMS))

release-test: ## build a release for this machine, install and start it (as root: in a clean Debian, too)
	cd release && $(GO) test -count=1 -v -timeout 30m .

run: ## run a server in this folder (ARGS="--listen 127.0.0.1:0")
	$(GO) run ./cmd/rollcall serve $(ARGS)

# `make check` spends the race detector on concurrent code, and `make test-long` on everything. These packages compute with
# one goroutine, or make one call after another to a server.
RACELESS := api/opsv1 cmd/rollcall internal/cli internal/configs/catalog internal/configs/sqldump internal/configs/syntax \
  $(addprefix internal/frontend/httpapi/,account configops javajson legacy ops v2 v3 values) internal/frontend/manual \
  $(addprefix client/internal/,outcome version wire) $(addprefix internal/configs/,archive folder initial) \
  $(addprefix internal/,application backoff cmdline command paging phrase start textfile textvalue wildcard) \
  internal/naming/registry internal/problem/judge test/golden test/gotest test/years

# These tests move much data or let hours pass, which takes minutes with the race detector. Shorter tests run the same
# goroutines.
LONG_TESTS := Scenarios NoRouteTellsOfForbiddenConfigurations ReturningMemberDoesNotRenewLeases ClusterFollowsMostClocks \
  StepOfOneClockIsIgnored FollowerRestoredFromAnotherSite RefusedPublishNamesItsCause Access \
  LiveClientOutlastsItsMember ClusterTimeFollowsMostMachines FullStoreKeepsWorking BurstsOfLargeCommands \
  WrongSecretIsNoLostQuorum WipedFoundersAwaitStoppedSurvivors MembersThatAreWipedInTurnStartAnew \
  UnusedRevisionsAreRemoved RevisionsAgeOnlyWhileInstancesAreWatched ChatsGetDigestsWithinTheirRate ClockIsSetBack ListIsLimited

test-race: bin/gotest
	@$(GOTEST) run -race -vet=off -timeout 30m -p 3 -parallel 8 -skip '^Test($(shell echo $(LONG_TESTS) | tr ' ' '|'))$$' \
	  $(call packages,$(OUTSIDE) $(RACELESS) internal/arch)

# The commands and the recordings have tests that `make test` skips. test/cluster runs alone, because starved servers miss
# their timeouts.
test-outside: bin/gotest bin/go.work
	@$(GOTEST) run -vet=off -timeout 30m -p 2 -parallel 8 ./internal/cli ./test/golden/... \
	  $(patsubst %,./%/...,$(filter-out test/cluster test/memory,$(OUTSIDE))); status=$$?; \
	$(GOTEST) run -vet=off -timeout 30m -parallel 4 ./test/cluster || status=1; \
	$(WORKSPACE) $(GOTEST) run -vet=off ./bench/... && exit $$status

# These tests have more seeds and steps than `make test` runs, or need real password hashes.
test-models: bin/gotest
	@$(GOTEST) run -vet=off -timeout 30m -run '^Test(Simulation|SiteSimulation|ScenariosOnCluster)$$' ./server ./internal/problem/detect; status=$$?; \
	$(GOTEST) run -vet=off -tags=grpcnotrace -run '^TestHashCost$$' ./internal/auth || status=1; \
	$(GOTEST) run -vet=off -timeout 30m ./test/years && exit $$status

test-memory-limits: bin/gotest
	@$(GOTEST) run -vet=off ./test/memory

test-packaging: bin/gotest bin/go.work
	@$(WORKSPACE) $(GOTEST) run -vet=off -count=1 -timeout 30m -short ./release/...

test-long: bin/gotest bin/go.work ## run all tests with the race detector, real processes and the browser too, and more seeds of the simulations
	@rm -f $(RECORD)
	@$(GOTEST) run -race -vet=off -timeout 60m -p 2 -parallel 4 $(call packages,test/cluster test/memory internal/arch); status=$$?; \
	$(GOTEST) run -race -vet=off -timeout 60m -parallel 4 ./test/cluster || status=1; \
	ROLLCALL_SLOW_TESTS=1 $(GOTEST) run -vet=off -timeout 60m ./test/sdk || status=1; \
	$(WORKSPACE) $(GOTEST) run -race -vet=off ./bench/... || status=1; \
	$(GOTEST) run -vet=off -timeout 60m ./internal/problem/detect -run 'ScenariosOnCluster|RandomScenarios' -every 1 -random 300 || status=1; \
	$(GOTEST) run -vet=off -timeout 60m ./server -run Simulation -sim.runs 100 -sim.sites 3 || status=1; \
	$(GOTEST) summary && exit $$status

golden: ## replay the recordings of real servers
	$(GO) test -count=1 -parallel 8 ./test/golden/...

# A failure does not stop the others. Go would spend up to a minute on shortening each new
# input, which leaves no time for others where an input takes milliseconds.
fuzz: ## run each fuzz target for FUZZTIME, and list those that fail
	@failed=; for dir in $$(git grep -l '^func Fuzz' -- '*_test.go' | xargs -n1 dirname | sort -u); do \
	  for target in $$(cat $$dir/*_test.go | sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p'); do \
	    echo "== $$dir $$target"; \
	    $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x ./$$dir || failed="$$failed $$dir:$$target"; \
	  done; \
	done; \
	[ -z "$$failed" ] || { echo "these fuzz targets failed:"; printf '  %s\n' $$failed; exit 1; }

bench: ## run the benchmarks (BENCH, COUNT) and compare them with BASELINE
	@mkdir -p bin
	$(GO) test -run '^$$' -bench '$(BENCH)' -benchmem -benchtime $(BENCHTIME) -count $(COUNT) -timeout 60m ./... | tee bin/bench.txt
	@if [ -f $(BASELINE) ]; then $(TOOL) benchstat $(BASELINE) bin/bench.txt; fi

# Times are those of one machine and one hour, so the baseline has none: it keeps
# what is allocated, and what benchmarks report of themselves in bytes.
bench-baseline: bench ## run the benchmarks and make their allocations the BASELINE
	sed -E 's/[ \t]+[0-9.e+-]+ (ns\/op|cpu-ms\/op|MB\/s)//g' bin/bench.txt | grep -E '^(goos|goarch|pkg|Benchmark.* (B|allocs)\/)' > $(BASELINE)

# The release is built by its own Makefile, which has its flags for the compiler.
RELEASED_BIN := bin/rollcall-$(RELEASED)
$(RELEASED_BIN):
	@git cat-file -e $(RELEASED) || { echo "the clone lacks the last release; run: git fetch --unshallow"; exit 1; }
	set -e; old=$$(mktemp -d); trap 'rm -rf "$$old"' EXIT; \
	git archive $(RELEASED) | tar -x -C "$$old"; \
	$(MAKE) -C "$$old" build BIN=$(abspath $@)

ROUNDS ?= 9
bench-calls: build $(RELEASED_BIN) ## compare single calls and memory with the last release (LOGIN=1, RNACOS, ROUNDS, ARGS; Linux); takes 2 minutes
	cd bench && $(GO) run ./calls -server $(abspath $(BIN)) -beside release=$(abspath $(RELEASED_BIN)) -rounds $(ROUNDS) \
	  $(if $(LOGIN),-login) $(if $(RNACOS),-rnacos $(abspath $(RNACOS))) $(ARGS)

SCALE   ?= 0.2
MEMBERS ?= 1
bench-fleet: build ## load bin/rollcall with a fleet of Dubbo and Spring applications (SCALE, MEMBERS); takes 6 minutes
	bench/fleet/run.sh $(MEMBERS) $(BIN) -scale $(SCALE) | tee bin/bench-fleet.txt

test-memory: ## send the worst inputs to a server with the default limits and 2 GiB (Linux)
	$(GO) test -count=1 -v -timeout 30m ./test/memory -full

# The two builds of this tree differ in their version, like those of an upgrade.
LAB     := $(CURDIR)/bin/kubernetes
STAMP   := -X github.com/rollcall-registry/rollcall/client/internal/version.release
test-kubernetes: ## run the Helm chart on a real control plane (as root; see test/kubernetes); takes 15 minutes
	rm -rf $(LAB) && mkdir -p $(LAB)/released-source
	git archive $(RELEASED) | tar -x -C $(LAB)/released-source
	cd $(LAB)/released-source && $(GO) build -buildvcs=false -o ../released ./cmd/rollcall
	mv $(LAB)/released-source/deploy/helm/rollcall $(LAB)/released-chart && rm -rf $(LAB)/released-source
	$(GO) build -ldflags "$(STAMP)=v0.0.1" -o $(LAB)/current ./cmd/rollcall
	$(GO) build -ldflags "$(STAMP)=v0.0.2" -o $(LAB)/next ./cmd/rollcall
	unshare --net --pid --fork --mount-proc --kill-child python3 -B test/kubernetes/main.py $(LAB) $(STEPS)

# Each machine of the applications is a network namespace. No process outlives the outer one.
ISOLATED := unshare --user --map-root-user --net --pid --fork --mount-proc --kill-child
test-deployments: $(if $(BINARY),,build) ## follow docs/deploy.md with Spring Cloud and Dubbo under load (BINARY, STEPS="restart crash"; Linux, Maven); takes 17 minutes
	mvn --batch-mode --quiet --file examples/shop package
	@mkdir -p bin/deployments
	$(GO) test -count=1 -v -timeout 60m -exec '$(ISOLATED)' ./test/deployments \
	  -run '^TestDeployments$$/^($(or $(shell echo $(STEPS) | tr ' ,' '||'),.*))$$' \
	  -rollcall '$(abspath $(or $(BINARY),$(BIN)))' -logs '$(CURDIR)/bin/deployments'

bench-sites: ## measure two sites with a slow link, and the cost of followers; takes 5 minutes
	go test -count=1 -v ./test/sites -configs 100000

compat: ## drive the built binary with the official client SDKs (SDK=go-v1,java-1.4)
	$(GO) test -count=1 -v -timeout 60m -parallel 12 ./test/compat -sdk $(SDK)

DURATION   ?= 20m
FAULT_SDKS := go-v2,java-2.5,go-v1,java-1.4
test-faults: ## judge the lists and configurations of real SDKs during random faults of three members (DURATION, SEED, BINARY, FAULTS, SDK; Linux)
	$(GO) test -count=1 -v -timeout 0 ./test/compat -run '^TestRandomFaults$$' -faults-for $(DURATION) -faults-seed $(or $(SEED),0) \
	  -faults '$(FAULTS)' -rollcall '$(abspath $(BINARY))' -sdk $(if $(filter all,$(SDK)),$(FAULT_SDKS),$(SDK))

compat-config: ## ten minutes of all client SDKs at once, their configuration half on
	$(GO) test -count=1 -v -timeout 60m -parallel 40 ./test/compat -sdk $(SDK) -run 'TestSDKs/each/.*/config' -config-for 10m

examples: ## build and run all examples (those in Java need Maven)
	$(GO) test -count=1 -v -timeout 30m ./examples -all

generate: ## write the generated files anew (docs/settings.md)
	$(GO) generate ./...

console-libraries: ## take the newest JavaScript libraries of the web console (needs npm)
	internal/frontend/console/libraries.sh

console-check: bin/gotest ## lint the JavaScript of the web console and check its types (needs npm)
	@if command -v npm >/dev/null; then internal/frontend/console/_tools/check.sh; \
	else $(call skip,ESLint and the type check of the console,no npm); fi

DEMO ?= 127.0.0.1:8848
console-demo: ## serve the web console of a sample cluster at DEMO, with the files of this folder
	ROLLCALL_DEMO=$(DEMO) $(GO) test -count=1 -v -timeout 0 -run '^TestDemo$$' ./internal/frontend/console

screenshots: ## write the pictures in docs/images anew (needs Chromium, Inter and a Chinese font)
	mkdir -p docs/images
	ROLLCALL_SCREENSHOTS=$(CURDIR)/docs/images $(GO) test -count=1 -run '^TestScreenshots$$' ./internal/frontend/console

vuln: ## look for known vulnerabilities (needs the internet)
	$(TOOL) govulncheck ./...

tidy: ## make go.mod and go.sum complete and minimal
	$(GO) mod tidy
	cd bench && $(GO) mod tidy
	cd release && $(GO) mod tidy
	cd tools && $(GO) mod tidy

fmt: ## format the code
	$(LINT) fmt

vet: ## run go vet
	$(GO) vet ./...
	cd bench && $(GO) vet ./...
	cd release && $(GO) vet ./...

lint: bin/go.work ## run the linters of .golangci.yml, which check the format, too
	$(WORKSPACE) $(LINT) run ./... ./bench/... ./release/...

lint-python: bin/gotest ## run ruff and mypy on the Python example and the test of the chart
	@if python3 -c 'import ensurepip' 2>/dev/null; then \
	  python3 -m venv bin/venv && PATH="$(CURDIR)/bin/venv/bin:$$PATH" && \
	  pip install --quiet --no-compile --disable-pip-version-check -r examples/python/requirements-lint.txt && \
	  for folder in examples/python test/kubernetes; do \
	    (cd $$folder && ruff check && ruff format --check && mypy .) || exit; \
	  done; \
	else $(call skip,ruff and mypy,no python3 with venv); fi

# Without the test cache, which does not see all that these tests read.
arch: bin/gotest ## check the import rules and the documents
	@$(GOTEST) run -vet=off -count=1 ./internal/arch

# The checks below change nothing that is in order.

# Compares the tracked files before and after, so that it works with changes
# that are not committed yet.
generate-check:
	@set -e; sum() { git ls-files -z | xargs -0 sha256sum 2>/dev/null | sha256sum; }; \
	before=$$(sum); $(MAKE) --no-print-directory generate; \
	[ "$$before" = "$$(sum)" ] || { git status --short; echo "generated files were out of date: commit what 'make generate' wrote"; exit 1; }

# CI has only test/released, which compares the declarations with a list.
API ?= ./api/... ./client/... ./server ./servertest

api-check: bin/gotest ## compare the Go API with that of the last release, with apidiff (API=./client)
	@set -e; if ! git cat-file -e $(RELEASED) 2>/dev/null; then $(call skip,apidiff,the clone lacks the last release); exit; fi; \
	old=$$(mktemp -d); trap 'rm -rf "$$old"' EXIT; apidiff=$$($(TOOL) -n apidiff); \
	git archive $(RELEASED) | tar -x -C "$$old"; \
	for package in $$(cd "$$old" && $(GO) list $(API) | grep -v /internal/); do \
	  (cd "$$old" && "$$apidiff" -w released.api "$$package"); \
	  breaks=$$("$$apidiff" -incompatible "$$old/released.api" "$$package"); \
	  [ -z "$$breaks" ] || { echo "programs for the last release of $$package would no longer compile:"; echo "$$breaks"; broken=1; }; \
	done; [ -z "$$broken" ]

tidy-check:
	$(GO) mod tidy -diff
	cd bench && $(GO) mod tidy -diff
	cd release && $(GO) mod tidy -diff
