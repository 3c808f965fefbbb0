# The slices are the tests that do not fit into every run of CI. Each has the paths whose change makes it run, and a recipe.

slices := sarama kafkago watermill old-brokers registries browser telemetry docs install modules relay agent kafka bench \
  command library race-modules fresh-seeds mutants

.PHONY: $(addprefix slice-,$(slices)) collector

# The change is all since BASE. A fresh clone does not know what was pushed last, so by default it is the commits of the three
# hours before HEAD, and what is not committed. Without such a history the change is unknown, and all slices run.
BASE ?= $(shell git rev-list -1 --first-parent --before=$$(($$(git log -1 --format=%ct 2> /dev/null) - 3 * 3600)) HEAD 2> /dev/null)
base = $(or $(shell git rev-parse --quiet --verify '$(BASE)^{commit}'),$(error BASE is $(BASE): want a commit, such as origin/main))
changed = $(eval changed := $(shell git diff --name-only --no-renames $(base) && git ls-files --others --exclude-standard))$(changed)
touched = $(if $(BASE),$(strip $(foreach slice,$(slices),$(if $(filter $($(slice).paths),$(changed)),$(slice)))),$(slices))
untouched = $(filter-out $(touched),$(slices))

# The commit's hash chooses one of the others, so that a commit always gets the same steps.
rotated = $(if $(untouched),$(word $(shell echo $$((0x$$(git rev-parse --short=7 HEAD) % $(words $(untouched)) + 1))),$(untouched)))
SLICES ?= $(touched) $(rotated)

# The tests of package test, by the step that runs them. The slice kafka has all that are not named here.
round-trip.tests := ComesBackFromKafka
kafka-core.tests := TheModelAnswers|NothingIsLostOrWrittenTwice|^TestATransaction|HangingTransactions|Secured|^TestChaos$$
old-brokers.tests := OldAndNewBrokers
docs.tests := Documented|TheReadme
install.tests := InstallFrom
relay.tests := Relay

# The adapters with their clients' own suites. watermill's has short timeouts of its own, so no packages run beside it.
sarama.paths := adapters/sarama/%
kafkago.paths := adapters/kafkago/%
watermill.paths := adapters/watermill/%
slice-sarama slice-kafkago slice-watermill: slice-%:
	@cd adapters/$* && $(racetest) ./...

old-brokers.paths := test/releases_test.go kafkatest/internal/realkafka/%
docs.paths := README% docs/% examples/% test/docs_%
slice-old-brokers slice-docs: slice-%:
	@$(systemtest) -run '$($*.tests)' .

registries.paths := registry/% embedded/registry/% test/registry/%
slice-registries:
	@$(systemtest) ./registry/...

browser.paths := live/% metrics/% docs/monitoring/% test/live/% test/metrics/%
slice-browser:
	@$(systemtest) ./live ./metrics

telemetry.paths := telemetry/% test/telemetry/%
slice-telemetry:
	@$(systemtest) ./telemetry

# Compiles OpenTelemetry's collector, which a test in test/telemetry builds, into Go's cache.
collector:
	@cd test/telemetry/collector && $(roomy) go list -tags collector -export -deps . > /dev/null

install.paths := go.mod go.sum $(addsuffix /go.mod,$(adapters)) cmd/omnibus/release/% examples/libzstd/% test/install_% test/platforms/% \
  %_windows.go %_other.go %_unix.go %_linux.go %_darwin.go
slice-install:
	@$(systemtest) -run '$(install.tests)' .
	@$(systemtest) ./platforms/...
	@$(call each,cmd/omnibus/release examples/libzstd,$(racetest) ./...)

modules.paths := $(addsuffix /%,$(submodules))
slice-modules:
	@$(call each,$(submodules),$(roomy) go vet -tags perf ./... && $(staticcheck) ./...)

relay.paths := sqloutbox/% cmd/omnibus/internal/relay/% internal/forwarder/% test/relay_% test/sqlite/%
slice-relay:
	@$(racetest) $(relay.packages)
	@$(systemtest) -run '$(relay.tests)' .
	@$(systemtest) ./sqlite

relay.packages := ./sqloutbox ./cmd/omnibus/internal/relay

agent.paths := cmd/omnibus/internal/agent/% internal/journal/% journal_enqueue.go test/agent/%
slice-agent:
	@$(systemtest) ./agent

# All of the module test that no other step has. New tests and packages are here unless they are named above.
kafka.paths := $(filter-out test/docs_% test/install_% test/relay_% test/releases_%,$(wildcard test/*.go)) test/testdata/% \
  test/upgrade/% test/operators/% embedded/% journal% kerberos/% transform/% $(addprefix internal/,clientmetrics/% journal/% pipeline/% checkpoint/%) \
  $(addprefix cmd/omnibus/internal/,bookmark/% tail/%)
slice-kafka:
	@packages=$$(go -C test list ./... | grep -vE '/test/(registry|live|metrics|telemetry|platforms|sqlite|agent)(/|$$)') && \
	$(systemtest) -skip '$(subst $() ,|,$(foreach step,round-trip kafka-core old-brokers docs install relay,$($(step).tests)))' $$packages

bench.paths := bench/%
slice-bench:
	@$(call each,$(filter bench%,$(submodules)),$(gotest) -count=1 -p 1 ./...)

# The root module without -short: all seeds, and the tests that need Kafka, Postgres or keytool. Packages with goroutines or locks
# have the race detector.
command.paths := cmd/%
command.packages = $(filter ./cmd/%,$(packages))
library.paths := embedded/% kafkatest/% keystore/% internal/broker/% internal/journal/% internal/sender/%
library.packages = $(filter-out ./cmd/%,$(packages))
slice-command slice-library: slice-%:
	@$(racetest) $(filter-out $(relay.packages),$(filter $(concurrent),$($*.packages)))
	@$(gotest) $(filter-out $(relay.packages) $(concurrent),$($*.packages))

race-modules.paths := test/sharing_test.go test/leaks_test.go
slice-race-modules:
	@$(call each,test $(filter bench%,$(submodules)),$(racetest) -count=1 -short ./...)

# A failure prints its seed. Turn it into a regression test.
fresh-seeds.paths := internal/sim/% internal/sender/core/% internal/recovery/% internal/checkpoint/% internal/forwarder/%
slice-fresh-seeds:
	@OMNIBUS_TEST_SEED=fresh $(gotest) -count=1 ./internal/sim/play ./internal/sim/whole ./internal/producertest ./embedded
	@export OMNIBUS_TEST_SEED=fresh; $(systemtest) -run 'TheModelAnswers|KeysGoWhere|ServeKilled|^TestChaos$$' .

mutants.paths := internal/sim/mutants/%
slice-mutants: sim-mutants
