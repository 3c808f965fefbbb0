# The slices are the tests that do not fit into every run of CI. Each has the paths whose change makes it run, and a recipe.

slices := sarama kafkago newest old-brokers registries browser telemetry docs install platforms windows-logs modules relay agent folders \
  kafka bench command library race-modules fresh-seeds mutants watermill

.PHONY: $(addprefix slice-,$(slices)) slices collector platforms-packages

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

slices:
	@echo $(SLICES)

# The tests of package test, by the step that runs them. The slice kafka has all that are not named here.
round-trip.tests := ComesBackFromKafka
kafka-core.tests := TheModelAnswers|NothingIsLostOrWrittenTwice|^TestATransaction|HangingTransactions|Secured|^TestChaos$$
old-brokers.tests := OldAndNewBrokers
docs.tests := Documented|TheReadme
install.tests := InstallFrom
relay.tests := Relay

# The adapters with their clients' own suites. watermill's has short timeouts of its own, so no packages run beside it,
# and it is the last slice.
sarama.paths := adapters/sarama/% internal/sim/differential/%
kafkago.paths := adapters/kafkago/% internal/sim/differential/%
watermill.paths := adapters/watermill/% $(sarama.paths)
slice-sarama slice-kafkago slice-watermill: slice-%:
	@cd adapters/$* && $(racetest) -count=1 ./...

# go.mod files name the lowest versions. This slice raises the modules that programs share with us, in a copy of the tree.
newest.paths := go.mod $(addsuffix /go.mod,$(adapters))
newest.library := github.com/twmb/franz-go github.com/twmb/franz-go/pkg/kmsg github.com/klauspost/compress github.com/pierrec/lz4/v4 \
  go.opentelemetry.io/otel github.com/prometheus/client_golang google.golang.org/protobuf github.com/jhump/protoreflect/v2
newest.sarama := github.com/IBM/sarama
newest.kafkago := github.com/segmentio/kafka-go
newest.watermill := $(newest.sarama) github.com/ThreeDotsLabs/watermill github.com/ThreeDotsLabs/watermill-kafka/v3
raise = go get $(addsuffix @latest,$(1)) && go mod tidy
slice-newest:
	@copy=$$(mktemp -d) && trap 'rm -rf "$$copy"' EXIT && tar -c --exclude=./.git --exclude=./bin --exclude=./dist . | tar -x -C "$$copy" && cd "$$copy" && \
	$(call raise,$(newest.library)) && $(gotest) -trimpath -short ./telemetry ./metrics ./registry ./internal/recordbatch \
	$(foreach a,sarama kafkago watermill,&& (cd adapters/$(a) && $(call raise,$(newest.$(a))) && $(gotest) -trimpath -short .))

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
  %_windows.go %_other.go %_unix.go %_linux.go
slice-install:
	@$(systemtest) -run '$(install.tests)' .
	@$(systemtest) ./platforms/...
	@$(call each,cmd/omnibus/release examples/libzstd,$(racetest) ./...)

platforms.paths := .ci/platforms %_windows.go $(addprefix internal/,syserr/% sysfile/% journal/%) test/platforms/tasks/%
slice-platforms:
	@.ci/platforms

# Under wine, each file operation is a request to its server. These tests keep one core busy for 20 minutes, and take twice as long beside the others.
windows-logs.paths := .ci/platforms internal/sysfile/% cmd/omnibus/internal/tail/%
slice-windows-logs:
	@.ci/platforms test -vet=off -short -timeout 70m ./cmd/omnibus/internal/tail

# Compiles the command for the other platforms into Go's cache.
platforms-packages:
	@for target in GOOS=windows GOARCH=arm64; do env $$target CGO_ENABLED=0 $(roomy) go list -export -deps ./cmd/omnibus > /dev/null; done

modules.paths := $(addsuffix /%,$(submodules))
slice-modules:
	@$(call each,$(submodules),$(roomy) go vet -tags perf ./... && $(staticcheck) ./...)

relay.paths := sqloutbox/% cmd/omnibus/internal/relay/% internal/forwarder/% internal/sim/mysqltest/% internal/sim/pgtest/% \
  test/relay_% test/sqlite/%
slice-relay:
	@$(racetest) $(relay.packages)
	@$(systemtest) -run '$(relay.tests)' .
	@$(systemtest) ./sqlite

relay.packages := ./sqloutbox ./cmd/omnibus/internal/relay

agent.paths := cmd/omnibus/internal/agent/% cmd/omnibus/internal/produce/journal% internal/journal/% journal_enqueue.go test/agent/%
slice-agent:
	@cd test/agent && $(gotest) -count=1 .

folders.paths := $(addprefix cmd/omnibus/internal/,folder/% tail/% produce/folder.go) docs/recipes.md test/folders/%
slice-folders:
	@$(systemtest) ./folders

# All of the module test that no other step has. New tests and packages are here unless they are named above.
kafka.paths := $(filter-out test/docs_% test/install_% test/relay_% test/releases_%,$(wildcard test/*.go)) test/go.mod test/testdata/% \
  test/upgrade/% test/operators/% embedded/% journal% kerberos/% transform/% $(addprefix internal/,clientmetrics/% journal/% pipeline/% checkpoint/%) \
  $(addprefix cmd/omnibus/internal/,bookmark/% folder/% produce/% serve/% tail/%)
slice-kafka:
	@packages=$$(go -C test list ./... | grep -vE '/test/(registry|live|metrics|telemetry|platforms|sqlite|folders)(/|$$)') && \
	$(systemtest) -skip '$(subst $() ,|,$(foreach step,round-trip kafka-core old-brokers docs install relay,$($(step).tests)))' $$packages

bench.paths := bench/%
slice-bench:
	@$(call each,$(filter bench%,$(submodules)),$(gotest) -count=1 -p 1 ./...)

# The root module without -short: all seeds, and the tests that need Kafka, Postgres or keytool. Packages with goroutines or locks
# have the race detector.
command.paths := cmd/%
command.packages = $(filter ./cmd/%,$(packages))
library.paths := $(wildcard *.go) $(filter-out $(addsuffix /%,adapters bench cmd docs examples sqloutbox test),$(addsuffix %,$(wildcard */)))
library.packages = $(filter-out ./cmd/%,$(packages))
slice-command slice-library: slice-%:
	@$(racetest) $(filter-out $(relay.packages),$(filter $(concurrent),$($*.packages)))
	@$(gotest) $(filter-out $(relay.packages) $(concurrent),$($*.packages))

race-modules.paths := test/sharing_test.go test/leaks_test.go
slice-race-modules:
	@$(call each,test test/agent $(filter bench%,$(submodules)),$(racetest) -count=1 -short ./...)

# A failure prints its seed. Turn it into a regression test.
fresh-seeds.paths := internal/sim/% internal/sender/core/% internal/idempotence/% internal/checkpoint/% internal/forwarder/%
slice-fresh-seeds:
	@OMNIBUS_TEST_SEED=fresh $(gotest) -count=1 ./internal/sim/coresim ./internal/sim/producersim ./internal/producertest ./embedded
	@export OMNIBUS_TEST_SEED=fresh; $(systemtest) -run 'TheModelAnswers|KeysGoWhere|ServeKilled|^TestChaos$$' .

mutants.paths := internal/sim/mutants/%
slice-mutants: sim-mutants
