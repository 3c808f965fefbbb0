# make test       for every change: the quick tests of the library and the command and, with Java 17 and Maven, every kind of record
#                 on real Kafka
# make ci         what .ci/run adds for every commit: the quick tests of the adapters and of test/, the linters, the race detector, all
#                 fixed seeds, the core on real Kafka, and the relay, the agent and followed logs with real parts
# make test-all   make test, make ci, and the long tests
# make test-NAME  one part of the long tests: see .ci/long.mk
# make perf       the tests that measure time, CPU or memory, on a machine that does nothing else; it lists the goals that were missed
# make check      another name of make test
# make fuzz    each fuzz test of all modules for FUZZTIME, two minutes if it is not set
# make bench   what this producer and others cost, into docs/benchmarks.md and docs/bench.svg: about 100 minutes on a machine
#              that does nothing else; with Java 17 and Maven also Kafka's own producer and a real cluster, with a C
#              compiler also librdkafka, on Linux also links with latency, loss, low bandwidth and outages;
#              PARTS=strain,steady,cpu,network,kafka measures and rewrites only the named sections; ROUNDS shortens steady and cpu
# make bench-quick   the same in 3 minutes, less precise and without the cluster, the links and Java
# make sim     the sender's core against the model of the brokers: SEEDS schedules, from the seed FROM on, or as many as
#              SECONDS allow; one of them, with its trace: go run ./internal/sim/simulate -seed 17. Then the whole
#              producer, WHOLE schedules (a fiftieth) or half of SECONDS; one of them, with its trace:
#              go test ./internal/sim/producersim -run Schedules -v -args -seed 17. Then as many journals and files, each over the
#              restarts of its producers, and KILLS kills of real processes for each kind of source
# make sim-mutants   that the simulation finds deliberate bugs, each within 1,000 schedules; or the tests that a bug names
# make chaos MINUTES=30   three real brokers that are killed, frozen, restarted and cut off, while producers write from memory and
#              the processes of journals, files, followed logs, tables and `transform` are killed; SEED names the plan, PLAN a
#              file of one, RATE the records a second, SOURCES the kinds to kill, as in SOURCES=table,table,log; with ACKS=1 or
#              IDEMPOTENCE=false what these allow must be found
# make operators RUNS=200   journals, files, followed logs and outboxes, RUNS seeds of each from FROM on, while an operator copies,
#              restores and edits them; on three real brokers, or with NODES=0 on omnibus serve
# make release VERSION=v1.2.3   make vulnerabilities, make test-all and make perf, then make dist
# make dist VERSION=v1.2.3      programs, packages and images of the commit that is checked out, into dist/: see docs/release.md
# make tags VERSION=v1.2.3      tags that commit for each module that programs import, and pushes the tags to REMOTE, by default origin
# make upload VERSION=v1.2.3    uploads dist/ as a draft of a release on GitHub
#
# TESTFLAGS are added to go test, as in TESTFLAGS='-v -count=1'. docs/testing.md has the durations.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:
MAKEFLAGS += --no-print-directory

# Debian installs logrotate, PgBouncer and MariaDB's server where only root looks for programs.
export PATH := $(PATH)$(if $(wildcard /etc/debian_version),:/usr/sbin)

submodules := $(patsubst %/go.mod,%,$(wildcard */go.mod */*/go.mod */*/*/go.mod))
modules := . $(submodules)
adapters := $(filter adapters/%,$(modules))
# The modules that programs import beside the library.
extras := $(sort $(adapters)) telemetry

# Many tests mostly wait, so at least four packages and four tests run at once.
jobs := $(shell n=$$(getconf _NPROCESSORS_ONLN); echo $$((n < 4 ? 4 : n)))

# The compiler, the linker and the linters trade memory for time.
roomy := GOGC=400

# The timeout only ends a test that hangs. Vet is a step of its own.
gotest = $(roomy) "$(CURDIR)/.ci/gotest" -vet=off -p $(jobs) -parallel $(jobs) -timeout 45m $(TESTFLAGS)

# The module test builds the command and reads documents, of which Go's cache of results knows nothing. Its packages run one at a
# time, since each has brokers.
systemtest = cd test && $(gotest) -count=1 -p 1

# The race detector needs a C compiler. Where there is none, CI fails and everybody else goes without.
race := $(if $(shell command -v $$(go env CC) || true)$(filter true,$(CI)),-race)

# The Go that releases are built with. Raise it with each security release.
patched := GOTOOLCHAIN=go1.27.3

# Go 1.26's detector crashes now and then where a test's fake clock runs timers (golang/go#78156); that of 1.27 does not.
detector := $(if $(findstring go1.26,$(shell go env GOVERSION)),$(patched))

# Tests that build programs do so with the usual Go, whose cache has the packages, and not with the detector's.
usual := $(if $(detector),-exec "env \"GOROOT=$(shell go env GOROOT)\" GOTOOLCHAIN=local \"PATH=$(shell go env GOROOT)/bin:$$PATH\"")
racetest = $(if $(race),$(detector) $(gotest) -race $(usual),echo "== without the race detector: no C compiler"; $(gotest))

# A program built for the detector otherwise sleeps for a second before it exits.
export GORACE ?= atexit_sleep_ms=0

# The packages of the root module that have tests, and those of them with goroutines, channels or locks.
tested = $(shell go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)
packages = $(patsubst $(shell go list -m)%,.%,$(or $(tested),$(error go list found no packages)))
concurrent = $(shell for dir in $(packages); do ! grep -qE '"sync(/atomic)?"|^[[:space:]]*go [a-z]|chan ' $$dir/*.go || echo $$dir; done)

# Runs a command only on processors that have nothing else to do.
idle := $(if $(shell chrt --idle 0 true 2> /dev/null && echo yes),chrt --idle 0,nice -n 19)

# The linters are run by version, so that their dependencies are not ours.
staticcheck := $(roomy) go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags perf
revive := $(roomy) go run github.com/mgechev/revive@v1.17.1 -config .ci/revive.toml -set_exit_status
actionlint := go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

# $(call steps,targets,variables) makes all targets, says how long each took, and fails if one of them did.
steps = (failed=; for step in $(1); do began=$$SECONDS; $(MAKE) $$step $(2) || failed="$$failed $$step"; \
  echo "== $$step: $$((SECONDS - began)) seconds"; done; $(verdict))

# $(call each,folders,command) runs a command in all folders, and fails if it did in one of them.
each = failed=; for dir in $(1); do (cd $$dir && $(2)) || failed="$$failed $$dir"; done; $(verdict)
verdict = if [ -n "$$failed" ]; then echo "== failed:$$failed"; exit 1; fi

REMOTE ?= origin
FUZZTIME ?= 2m
MINUTES ?= 5
KILLS ?= 20
RUNS ?= 20
NODES ?= 3
FROM ?= 1
SEEDS ?= $(if $(filter-out 0,$(SECONDS)),0,100000)
SECONDS ?= 0
WHOLE ?= $(shell echo $$(( $(SEEDS) / 50 )))

.PHONY: test check format quick quick-adapters quick-system round-trip ci test-all vet lint staticcheck race-packages race seeds kafka-core \
  real-parts perf perf-tests perf-adapters fuzz bench bench-quick sim sim-mutants chaos operators vulnerabilities workflows version-check \
  release dist tags upload

test:
	+@$(call steps,format quick round-trip)
	@echo "== all passed"

check: test

include .ci/long.mk

format:
	@bad=$$(gofmt -l .) && if [ -n "$$bad" ]; then echo "not formatted (gofmt -w):"; echo "$$bad"; exit 1; fi

quick:
	@$(gotest) -short ./...

quick-adapters:
	@$(call each,$(extras),$(gotest) -short ./...)

quick-system:
	@$(systemtest) -short .

round-trip:
	@$(systemtest) -run '$(round-trip.tests)' .

# Tests on real Kafka mostly wait for brokers and timeouts, so the CPU time that is left fills the caches of the compiler and the
# linters. That job's result does not count: with so little CPU time, a request to the module proxy can time out.
ci:
	+@$(idle) $(MAKE) -k race-packages vet staticcheck > /dev/null 2>&1 & caching=$$!; failed=; \
	$(call steps,quick-adapters) & beside=$$!; \
	$(call steps,quick-system) || failed=" system"; \
	wait $$beside || failed="$$failed adapters"; \
	$(call steps,kafka-core real-parts seeds race) || failed="$$failed tests"; \
	wait $$caching || true; \
	$(call steps,vet staticcheck workflows) || failed="$$failed linters"; $(verdict)
	@echo "== all passed"

test-all:
	+@$(call steps,test ci $(addprefix test-,$(parts)))

vet:
	@$(call each,$(modules),$(roomy) go vet -tags perf ./...)
	@$(revive) -exclude test/telemetry/collector/... ./...

lint:
	$(gotest) ./internal/lint

staticcheck:
	@$(call each,$(modules),$(staticcheck) ./...)

workflows:
	@$(actionlint)

race-packages:
	@$(if $(race),$(roomy) $(detector) go list -race -export -test -deps $(concurrent) > /dev/null)

race:
	@$(racetest) -short $(concurrent)

# make test has ten seeds of each.
seeds:
	@$(gotest) -run 'Schedules|ArrivesOnceOver|TransactionsCountWhole' ./internal/sim/coresim ./internal/sim/producersim ./internal/producertest

kafka-core:
	@$(systemtest) -run '$(kafka-core.tests)' .

# One short test each: the relay on Postgres, the agent on Kafka, and logs that logrotate rotates.
real-parts:
	@$(systemtest) -run '^TestAKeyWaitsBehindItsRefusedEvent' .
	@cd test/agent && OMNIBUS_TEST_CLIENTS=java,http OMNIBUS_TEST_NODES=1 $(gotest) -count=1 -run '^TestAgent_DeliversOnceOverKills$$' .
	@$(systemtest) -short ./folders

# A missed goal of speed fails nothing, and is listed again at the end.
perf:
	+@mkdir -p bin; status=0; $(call steps,perf-tests perf-adapters) 2>&1 | tee bin/perf.log || status=$$?; \
	echo "== missed goals"; grep -o 'goal missed in .*' bin/perf.log || echo none; exit $$status

perf-tests:
	@$(call each,$(modules),all=$$(go list -tags perf -f '{{.Dir}}' ./...) && \
	  packages=$$(while read -r d; do ! grep -qs '^func TestPerf' "$$d"/*_test.go || echo ".$${d#"$$PWD"}"; done <<< "$$all") && \
	  { [ -z "$$packages" ] || go test -tags perf -p 1 -parallel 1 -timeout 2h -count=1 -v -run '^TestPerf' $(TESTFLAGS) $$packages; })

perf-adapters:
	@$(call each,$(adapters),OMNIBUS_TEST_SEEDS=25 $(gotest) -count=1 -run Differential_OnKafka .)

# Without its limit, minimizing what is merely interesting takes most of the time.
fuzz:
	@failed=; for dir in $(modules); do cd "$(CURDIR)/$$dir"; for package in $$(go list ./...); do \
	  names=$$(go test -list '^Fuzz' "$$package") || failed="$$failed $$package"; \
	  for name in $$(grep '^Fuzz' <<< "$$names" || true); do \
	    echo "== $$package $$name"; \
	    go test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s "$$package" || failed="$$failed $$name"; \
	  done; \
	done; done; $(verdict)

bench bench-quick:
	@mkdir -p bin/bench
	cd bench && go build -o ../bin/bench/bench ./cmd/bench && go build -o ../bin/bench/bench-kafka ./cmd/kafka
	cd bench && go build -o ../bin/bench/bench-rivals ./rivals
	@rm -f bin/bench/bench-librdkafka; cd bench/rivals/librdkafka && \
	  go build -o ../../../bin/bench/bench-librdkafka . || echo "== without librdkafka: it cannot be linked here"
	bin/bench/bench report --parts '$(PARTS)' --rounds $(or $(ROUNDS),0) $(if $(filter bench-quick,$@),--quick) --markdown docs/benchmarks.md \
	  --details docs/benchmark-details.md --chart docs/bench.svg --json bin/bench/results.json

sim:
	go run ./internal/sim/simulate -from $(FROM) -seeds $(SEEDS) -seconds $$(( $(SECONDS) / 2 ))
	go test -timeout 0 -count=1 -v -run Schedules ./internal/sim/producersim -args -from $(FROM) -seeds $(WHOLE) -seconds $$(( $(SECONDS) / 2 ))
	[ $(WHOLE) = 0 ] || OMNIBUS_TEST_LIVES=$(FROM)-$$(( $(FROM) + $(WHOLE) - 1 )) go test -timeout 0 -count=1 -v -run ArrivesOnceOver ./internal/producertest
	cd test && OMNIBUS_TEST_KILLS=$(KILLS) go test -timeout 0 -count=1 -v -run TheirSendersAreKilled .

sim-mutants:
	go test -timeout 30m -v $(TESTFLAGS) -run Catches ./internal/sim/mutants -args -schedules=1000

# The load may go on for 3 minutes after the last fault, until all outcomes are told; then all records are read.
chaos:
	cd test && OMNIBUS_CHAOS_MINUTES=$(MINUTES) OMNIBUS_CHAOS_SEED=$(SEED) OMNIBUS_CHAOS_PLAN=$(abspath $(PLAN)) OMNIBUS_CHAOS_RATE=$(RATE) \
	  OMNIBUS_CHAOS_ACKS=$(ACKS) OMNIBUS_CHAOS_IDEMPOTENCE=$(IDEMPOTENCE) OMNIBUS_CHAOS_SOURCES=$(SOURCES) \
	  go test -count=1 -v -timeout $$(awk 'BEGIN { print int(1.5 * $(MINUTES)) + 20 }')m -run '^TestChaos$$' .

operators:
	cd test && OMNIBUS_TEST_OPERATORS=$(FROM)-$$(( $(FROM) + $(RUNS) - 1 )) OMNIBUS_TEST_NODES=$(NODES) \
	  go test -timeout 0 -count=1 -parallel $(jobs) -v $(TESTFLAGS) ./operators

# govulncheck exits with 3 if a vulnerability is reachable. Only a database that cannot be had lets a release go on without a result.
# It asks the first go on the PATH for the language's version, in a way that ignores GOTOOLCHAIN.
vulnerabilities:
	@GOBIN="$(CURDIR)/bin" $(patched) go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
	@report=$$(PATH="$$($(patched) go env GOROOT)/bin:$$PATH" && \
	  $(patched) bin/govulncheck $(if $(VULNDB),-db $(VULNDB)) ./... 2>&1) && status=0 || status=$$?; echo "$$report"; \
	if [ $$status = 1 ] && grep -qE 'fetching vulnerabilities|creating client' <<< "$$report"; then \
	  echo "== vulnerabilities were NOT checked: the database could not be had"; \
	else exit $$status; fi

version-check:
	@grep -qF 'const Version = "$(VERSION:v%=%)"' producer.go || { echo "VERSION is '$(VERSION)': want v and the Version of producer.go"; exit 1; }

release: version-check
	$(MAKE) vulnerabilities
	CI=true $(MAKE) test-all
	$(MAKE) perf
	$(MAKE) dist

dist:
	$(patched) go -C cmd/omnibus/release run . -version "$(VERSION)"

# Go finds the versions of a module in a folder by tags that begin with that folder. Each tag is pushed after those that it requires,
# and alone: GitHub starts no workflow for a push of more than three. A tag that an earlier run has made is kept.
tags: version-check
	for tag in $(VERSION) $(addsuffix /$(VERSION),$(extras)); do \
	  git tag --points-at HEAD | grep -xF "$$tag" > /dev/null || git tag --annotate --message "omnibus $(VERSION)" "$$tag"; \
	  git push $(REMOTE) "$$tag"; \
	done

upload: version-check
	gh release create $(VERSION) --verify-tag --draft --title "omnibus $(VERSION)" --notes "See CHANGELOG.md." dist/*
