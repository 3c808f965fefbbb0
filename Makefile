# make test    before you send a change: format, vet, the house rules, the quick tests of all modules and, where Java 17 and
#              Maven are, every kind of record on real Kafka: about 5 minutes on 2 cores
# make test-all   what CI runs beside it: staticcheck, everything with the race detector, and all that takes long, most of it on real Kafka
# make check   another name of make test
# make fuzz    each fuzz test of all modules for FUZZTIME, two minutes if it is not set
# make bench   what this producer and others cost, into docs/benchmarks.md and docs/bench.svg: about 35 minutes on a machine
#              that does nothing else; with Java 17 and Maven also Kafka's own producer and a real cluster, with a C
#              compiler also librdkafka, on Linux also far, lossy, narrow and cut lines
# make bench-quick   the same in under 2 minutes, of less worth and without the cluster, the lines and Java
# make sim     the sender's core against the model of the brokers: SEEDS schedules, from the seed FROM on, or as many as
#              SECONDS allow; one of them, with its trace: go run ./internal/sim/simulate -seed 17. Then the whole
#              producer, WHOLE schedules (a fiftieth) or half of SECONDS; one of them, with its trace:
#              go test ./internal/sim/whole -run Schedules -v -args -seed 17. Then as many journals, each over the lives of its
#              producers, and KILLS kills of real processes for each kind of source
# make sim-mutants   that the simulation finds deliberate bugs, each within 1,000 schedules; or the tests that a bug names
# make chaos MINUTES=30   three real brokers that are killed, frozen, restarted and cut off, while producers write from memory and
#              the processes of journals, files, followed logs, tables and `transform` are killed; SEED names the plan, PLAN a
#              file of one, RATE the records a second, SOURCES the kinds to kill, as in SOURCES=table,table,log; with ACKS=1 or
#              IDEMPOTENCE=false what these allow must be found
# make release VERSION=v1.2.3   programs, packages and images of the commit that is checked out, into dist/: see docs/release.md
#
# Each module is tested in its own folder. All of them are run, and the failed ones named at the end.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:

modules := $(patsubst %/go.mod,$(CURDIR)/%,$(wildcard */go.mod */*/go.mod */*/*/go.mod))
modules := $(CURDIR) $(modules)

# Modules whose tests measure memory, CPU and time, which -race multiplies: they run without it, and their quick tests
# once more with it. Their packages are run one at a time, since each has brokers that take a core; and always, since
# they build the command and read documents, of which the cache of test results knows nothing.
measuring := $(CURDIR)/bench $(CURDIR)/bench/rivals $(CURDIR)/bench/rivals/librdkafka $(CURDIR)/test

# The race detector needs a C compiler. Where there is none, CI fails and everybody else goes without.
compiler := $(shell command -v $$(go env CC) || true)
race := $(if $(compiler)$(filter true,$(CI)),-race)

# Go 1.26's detector crashes now and then where a test's fake clock runs timers (golang/go#78156); that of 1.27 does not.
detector := $(if $(findstring go1.26,$(shell go env GOVERSION)),GOTOOLCHAIN=go1.27.3)

# Tests that build programs do so with the usual Go, whose cache has the packages, and not with the detector's. Go caches
# no results of tests that are run with -exec.
usual := $(if $(detector),-exec "env \"GOROOT=$(shell go env GOROOT)\" GOTOOLCHAIN=local \"PATH=$(shell go env GOROOT)/bin:$$PATH\"")

# A program built for the detector otherwise sleeps for a second before it exits.
export GORACE ?= atexit_sleep_ms=0

# Runs a command only on processors that have nothing else to do.
idle := $(if $(shell chrt --idle 0 true 2> /dev/null && echo yes),chrt --idle 0,nice -n 19)

# Vet, staticcheck and the compiler trade memory for time. Tests keep the default, since some of them measure memory.
roomy := GOGC=400

# It has a go.mod of its own, so that the versions of its dependencies are not ours.
staticcheck := $(roomy) go run honnef.co/go/tools/cmd/staticcheck@v0.8.2

FUZZTIME ?= 2m
MINUTES ?= 5
KILLS ?= 20
FROM ?= 1
SEEDS ?= $(if $(filter-out 0,$(SECONDS)),0,100000)
SECONDS ?= 0
WHOLE ?= $(shell echo $$(( $(SEEDS) / 50 )))

# $(call test,folder,flags,packages) tests a module, or some of its packages, says how long that took, and notes in $failed
# whether it went wrong. Vet was there before.
test = echo "== $(subst $(CURDIR),.,$(1)): go test $(2)"; began=$$SECONDS; \
	(cd $(1) && $(if $(findstring -race,$(2)),$(detector)) go test -vet=off $(2) $(if $(findstring -race,$(2)),$(usual)) \
	  $(or $(3),./...)) || failed="$$failed $(subst $(CURDIR),.,$(1))"; \
	echo "== $(subst $(CURDIR),.,$(1)): $$((SECONDS - began)) seconds";
verdict = if [ -n "$$failed" ]; then echo "== failed:$$failed"; exit 1; fi; echo "== all passed"

.PHONY: test test-all check fuzz sim sim-mutants chaos format vet lint staticcheck race-packages collector bench bench-quick release

# -v says why Kafka was not started, if it was not.
test: format vet lint
	@failed=; $(foreach dir,$(modules),$(call test,$(dir),-short $(if $(filter $(measuring),$(dir)),-count=1) -timeout 10m)) \
	$(call test,$(CURDIR)/test,-v -run ComesBackFromKafka -count=1 -timeout 5m,.) \
	$(verdict)

# The module test mostly waits for brokers and timeouts. Meanwhile staticcheck and the compiler get the CPU time that it
# leaves.
test-all:
	@$(if $(race),,echo "== without the race detector: no C compiler";) failed=; \
	$(idle) $(MAKE) --no-print-directory -k collector staticcheck race-packages & meanwhile=$$!; \
	$(call test,$(CURDIR)/test,-p 1 -count=1 -timeout 45m) \
	wait $$meanwhile || failed="$$failed staticcheck-or-compiler"; \
	$(foreach dir,$(filter-out $(CURDIR)/test,$(filter $(measuring),$(modules))),$(call test,$(dir),-p 1 -count=1 -timeout 45m)) \
	$(foreach dir,$(filter-out $(measuring),$(modules)),$(call test,$(dir),$(race) -timeout 20m)) \
	$(foreach dir,$(filter $(measuring),$(modules)),$(call test,$(dir),$(race) -short -count=1 -timeout 10m)) \
	$(verdict)

# Compiles all packages and their tests into Go's cache.
race-packages:
	@$(foreach dir,$(modules),(cd $(dir) && $(roomy) $(if $(race),$(detector)) go list $(race) -export -test -deps ./... > /dev/null);)

# Compiles OpenTelemetry's collector, which a test in test/telemetry builds, into Go's cache.
collector:
	@cd test/telemetry/collector && $(roomy) go list -tags collector -export -deps . > /dev/null

check: test

format:
	@bad=$$(gofmt -l .); if [ -n "$$bad" ]; then echo "not formatted (gofmt -w):"; echo "$$bad"; exit 1; fi

vet:
	@$(foreach dir,$(modules),(cd $(dir) && $(roomy) go vet ./...) || exit 1;)

# With the flags of make test, whose run of it is then taken from the cache.
lint:
	go test -vet=off -short -timeout 10m ./internal/lint

staticcheck:
	@failed=; $(foreach dir,$(modules),(cd $(dir) && $(staticcheck) ./...) || failed="$$failed staticcheck:$(subst $(CURDIR),.,$(dir))";) $(verdict)

# Without its limit, minimizing what is merely interesting takes most of the time.
fuzz:
	@failed=; for dir in $(modules); do cd $$dir; for package in $$(go list ./...); do \
	  for name in $$(go test -list '^Fuzz' "$$package" | grep '^Fuzz' || true); do \
	    echo "== $$package $$name"; \
	    go test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s "$$package" || failed="$$failed $$name"; \
	  done; \
	done; done; $(verdict)

bench bench-quick:
	@mkdir -p bin/bench
	cd bench && go build -o ../bin/bench/bench ./cmd/bench && go build -o ../bin/bench/bench-kafka ./cmd/kafka
	cd bench/rivals && go build -o ../../bin/bench/bench-rivals .
	@rm -f bin/bench/bench-librdkafka; cd bench/rivals/librdkafka && \
	  go build -o ../../../bin/bench/bench-librdkafka . || echo "== without librdkafka: it cannot be linked here"
	bin/bench/bench report $(if $(filter bench-quick,$@),--quick) --markdown docs/benchmarks.md --chart docs/bench.svg --json bin/bench/results.json

sim:
	go run ./internal/sim/simulate -from $(FROM) -seeds $(SEEDS) -seconds $$(( $(SECONDS) / 2 ))
	go test -timeout 0 -count=1 -v -run Schedules ./internal/sim/whole -args -from $(FROM) -seeds $(WHOLE) -seconds $$(( $(SECONDS) / 2 ))
	[ $(WHOLE) = 0 ] || OMNIBUS_TEST_LIVES=$(FROM)-$$(( $(FROM) + $(WHOLE) - 1 )) go test -timeout 0 -count=1 -v -run ArrivesOnceOverItsLives ./internal/producertest
	cd test && OMNIBUS_TEST_KILLS=$(KILLS) go test -timeout 0 -count=1 -v -run TheirSendersAreKilled .

sim-mutants:
	go test -timeout 30m -v -run Catches ./internal/sim/mutants -args -schedules=1000

# The load may go on for 3 minutes after the last fault, until all outcomes are told; then all records are read.
chaos:
	cd test && OMNIBUS_CHAOS_MINUTES=$(MINUTES) OMNIBUS_CHAOS_SEED=$(SEED) OMNIBUS_CHAOS_PLAN=$(abspath $(PLAN)) OMNIBUS_CHAOS_RATE=$(RATE) \
	  OMNIBUS_CHAOS_ACKS=$(ACKS) OMNIBUS_CHAOS_IDEMPOTENCE=$(IDEMPOTENCE) OMNIBUS_CHAOS_SOURCES=$(SOURCES) \
	  go test -count=1 -v -timeout $$(awk 'BEGIN { print int(1.5 * $(MINUTES)) + 20 }')m -run '^TestChaos$$' .

release:
	go -C cmd/omnibus/release run . -version "$(VERSION)"
