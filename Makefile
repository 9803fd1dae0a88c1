# `make` lists the targets. test/README.md says which of them CI runs. Longer recipes are in scripts/.

BIN      := bin/rollcall
TOOL     := go tool -modfile=tools/go.mod
RELEASED ?= $(shell cat test/released/commit)
PREVIOUS ?= $(shell cat test/released/previous)
# Runs one long test, and prints its log.
TRIAL    := go test -tags integration -count=1 -v -timeout 60m

export PATH := $(CURDIR)/bin/_tools/bin:$(PATH)
# With -trimpath, all checkouts on a machine share what one has compiled.
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath

# Compiling is half of the time of the tests, so tests and linters share one build. It has cheap password hashes.
# The compiler is faster without debug tables, with one thread a package, and with a larger heap.
export TEST_TAGS := cheaphash,grpcnotrace
test check test-long test-mutants lint arch golden api-check: export GOFLAGS := $(GOFLAGS) -tags=$(TEST_TAGS) '-gcflags=all=-dwarf=false -c=1'
test check test-long lint: export GOGC := 400

.PHONY: $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' Makefile)
.DEFAULT_GOAL := help
help:
	@awk -F ':.*## ' '/^## / {print "\n" substr($$0, 4)} /^[a-z-]+:.*## / {printf "  %-18s %s\n", $$1, $$2}' Makefile

## Every day

# The tag omits gRPC's trace pages, whose templates add 5 MB. `make build LDFLAGS=` keeps the tables for debuggers.
LDFLAGS ?= -s -w
build: ## build bin/rollcall
	CGO_ENABLED=0 go build -tags grpcnotrace -ldflags "$(LDFLAGS)" -o $(BIN) ./cmd/rollcall

# Tests of whole servers mostly wait, so they start first, and more packages run than there are processors.
JOBS ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 2)))
PACKAGES = ./server ./test/... ./...
test: bin/gotestsum ## run the short tests; needs only Go (PACKAGES=./its/package)
	@echo "Long tests and integration tests are skipped; make check runs them."
	bin/gotestsum --format-hide-empty-pkg --hide-summary skipped -- -short -vet=off -timeout 30m -p $(JOBS) -parallel 8 $(PACKAGES)

check: bin/gotestsum bin/all.work ## run all checks of a change (STAGES="lint race full integration storm clients")
	@scripts/check.sh $(STAGES)

tools: ## install the programs that `make check` needs (Debian, Ubuntu)
	scripts/install-tools.sh

lint: bin/all.work ## run the linters of all languages
	@scripts/lint.sh

fmt: ## format the Go code
	@scripts/lint.sh format

generate: ## write the generated files
	go generate -tags integration ./...

tidy: ## update go.mod and go.sum of all modules
	for module in . bench release tools; do go -C $$module mod tidy || exit; done

# These packages also have other tests. The pattern selects those that read a document and need no whole deployment.
DOCUMENT_TESTS := Manual|Guide|CommandsAreDescribed|Checklist|ReferencePage|AlertsLeadToHelp|RecipesStop|^TestHook$$
arch: bin/gotestsum bin/all.work ## test only the import rules, the version and the documents
	bin/gotestsum -- -vet=off ./internal/arch ./internal/frontend/manual ./internal/backups/start ./test/listtest
	GOWORK=$(CURDIR)/bin/all.work bin/gotestsum -- -vet=off -tags $(TEST_TAGS),integration -run '$(DOCUMENT_TESTS)' \
	  ./internal/cli ./internal/cli/serve ./deploy ./release ./test/compat ./test/deployments

golden: ## test only against the recordings of real servers
	go test -count=1 -parallel 8 ./test/golden/...

## Web console

console-check: ## lint the JavaScript and check its types
	@scripts/lint.sh javascript

DEMO ?= 127.0.0.1:8848
console-demo: ## serve the console of a sample cluster from this folder (DEMO)
	ROLLCALL_DEMO=$(DEMO) $(TRIAL) -timeout 0 -run '^TestDemo$$' ./internal/frontend/console

console-libraries: ## update the JavaScript libraries
	internal/frontend/console/libraries.sh

screenshots: ## write docs/images (needs Chromium, Inter and a Chinese font)
	ROLLCALL_SCREENSHOTS=$(CURDIR)/docs/images $(TRIAL) -run '^TestScreenshots$$' ./internal/frontend/console

## Long checks, most of which run every night

test-long: bin/gotestsum bin/all.work ## run all tests with the race detector, and more seeds of the simulations
	@scripts/check.sh long

fuzz: ## run each fuzz target (FUZZTIME=10s)
	@scripts/fuzz.sh

compat: ## drive the program with the official SDKs (SDK=go-v1,java-1.4, RUN, SKIP); after a failure, it says how to repeat only that part
	scripts/compat.sh $(TRIAL) -timeout 90m -parallel 12

compat-config: ## let all SDKs use configurations for ten minutes (SDK)
	$(TRIAL) -parallel 40 ./test/compat -sdk $(or $(SDK),all) -run 'TestSDKs/each/.*/^config$$' -config-for 10m

FAULT_SDKS := go-v2,java-2.5,go-v1,java-1.4,go-2.2.5
test-faults: ## run real SDKs during random faults of a cluster (DURATION, SEED, BINARY, FAULTS, SDK; Linux)
	$(TRIAL) -timeout 0 ./test/compat -run '^TestRandomFaults$$' -faults-for $(or $(DURATION),20m) -faults-seed $(or $(SEED),0) \
	  -faults '$(FAULTS)' -rollcall '$(abspath $(BINARY))' -sdk $(or $(filter-out all,$(SDK)),$(FAULT_SDKS))

test-deployments: $(if $(BINARY),,build) ## follow docs/deploy.md with Spring Cloud and Dubbo (BINARY, STEPS; Linux, Maven)
	scripts/test-deployments.sh '$(abspath $(or $(BINARY),$(BIN)))' $(STEPS)

test-production: build ## run Spring Cloud and Dubbo against the production cluster of docs/cluster.md, without reruns (Linux, Maven)
	TEST=TestProduction scripts/test-deployments.sh '$(abspath $(BIN))'

test-replacement: $(if $(BINARY),,build) ## replace that cluster's secret, certificate and machines under load (BINARY; Linux, Maven)
	TEST=TestReplacement scripts/test-deployments.sh '$(abspath $(or $(BINARY),$(BIN)))'

test-laptops: $(if $(BINARY),,build) ## start and stop Spring Cloud and Dubbo in a network in maintenance, under load (BINARY; Linux, Maven)
	TEST=TestLaptops scripts/test-deployments.sh '$(abspath $(or $(BINARY),$(BIN)))'

test-rollouts: $(if $(BINARY),,build) ## roll out configurations that crash only some Spring Cloud applications (BINARY, STEPS; Linux, Maven)
	TEST=TestRollouts scripts/test-deployments.sh '$(abspath $(or $(BINARY),$(BIN)))' $(STEPS)

test-kubernetes: ## run the Helm chart on three real nodes (STEPS; Linux, Maven, as root)
	scripts/test-kubernetes.sh $(PREVIOUS) $(STEPS)

test-platforms: ## start the Windows program under Wine, and the ARM program under QEMU (Linux on amd64)
	scripts/test-platforms.sh

test-containers: bin/all.work ## run both images, the Compose files and the manual's recipes on Docker (BINARY, RUN, GO_IMAGE; Linux, Maven)
	scripts/test-containers.sh '$(abspath $(BINARY))'

test-disk-faults: ## fail each rename, deletion and sync of restores, snapshots and other operations in turn, and start on full and read-only disks (Linux, as root)
	$(TRIAL) ./test/cluster -run '^TestDiskFaults' -parallel 6 -disk-faults

test-lost-majorities: ## lose most disks of clusters in 48 layouts (Linux)
	$(TRIAL) ./test/cluster -run '^TestLostMajority$$' -parallel 4 -lost-majorities

test-memory: ## send the worst inputs to a server with 2 GiB (Linux)
	$(TRIAL) ./test/memory -full

test-mutants: ## plant known faults in the server, one at a time, and fail if the tests miss one
	go test -count=1 -v -timeout 60m ./test/mutants -plant

test-storm: build ## restart three members under 30,000 instances, and judge the callers' lists (SEED; Linux)
	bench/fleet/run.sh 3 $(BIN) -scale 0.3 -start 100s -seed $(or $(SEED),94) -one-login -rest 20s -phases start,rest,fault

test-slow-restart: ## restart three starved members under 1,500 Go clients, whose instances must return (SDK, BINARY; Linux)
	$(TRIAL) ./test/compat -run '^TestSlowRestart$$' -slow-clients 1500 -rollcall '$(abspath $(BINARY))' -sdk $(or $(filter-out all,$(SDK)),go-v2)

examples: ## run all examples, including those in Java and Python
	$(TRIAL) ./examples -all

api-check: ## compare the Go API with the last release (API=./client)
	scripts/api-check.sh $(RELEASED) $(API)

vuln: ## look for known vulnerabilities (needs the internet)
	$(TOOL) govulncheck ./...

## Measurements

bench: ## run the benchmarks, and compare with the baseline (BENCH, BENCHTIME, COUNT, BASELINE; UPDATE=1 replaces it)
	@scripts/bench.sh

bench-calls: build bin/rollcall-$(RELEASED) ## compare single calls with the last release (MEMBERS, LOGIN=1|anonymous, RNACOS, ROUNDS, SCENARIO, ARGS; Linux)
	RELEASE=bin/rollcall-$(RELEASED) bench/calls/run.sh $(or $(MEMBERS),1) $(BIN) $(if $(ROUNDS),--rounds $(ROUNDS)) $(ARGS)

bench-fleet: build ## load the program with a fleet of Dubbo and Spring applications (SCALE, MEMBERS)
	bench/fleet/run.sh $(or $(MEMBERS),1) $(BIN) -scale $(or $(SCALE),0.2) | tee bin/bench-fleet.txt

bench-scale: build bin/rollcall-$(RELEASED) ## compare a start of 50,000 instances, and questions about them, with the last release (ROUNDS)
	bench/fleet/scale.sh $(BIN) bin/rollcall-$(RELEASED)

bench-features: $(if $(BINARY),,build) ## time each command and route at two sizes, and fail if a cost grows too fast (BINARY, RUN, SCALE; Linux)
	go -C bench run ./features -program '$(abspath $(or $(BINARY),$(BIN)))' -run '$(value RUN)' -scale $(or $(SCALE),1)

bench-sites: ## measure two sites with a slow link, and the cost of followers
	$(TRIAL) ./test/sites -configs 100000

## Releases

release: ## write all files of a release to dist/ (VERSION=v1.2.3, PLATFORMS=linux/amd64)
	scripts/install-tools.sh goreleaser
	scripts/release.sh dist

release-test: ## build a release for this machine, install it and start it (as root: also in a clean Debian)
	scripts/install-tools.sh goreleaser
	cd release && $(TRIAL) . -install

bin/gotestsum: tools/go.mod
	go -C tools build -o ../$@ gotest.tools/gotestsum

# Outside a workspace, the modules bench and release would compile this module again.
# A file named go.work would also apply to the sources that checks unpack into bin.
bin/all.work: go.mod bench/go.mod release/go.mod
	mkdir -p bin && rm -f $@ && GOWORK=$(CURDIR)/$@ go work init . bench release

bin/rollcall-$(RELEASED):
	scripts/build-commit.sh $(RELEASED) $(abspath $@)
