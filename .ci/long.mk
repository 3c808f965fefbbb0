# The long tests: what make test-all adds to the gate. Each part is the target test-NAME.

parts := race-modules library command kafka relay agent folders copy sarama kafkago watermill registries browser telemetry docs install \
  platforms windows-logs bench old-brokers newest fresh-seeds mutants

.PHONY: $(addprefix test-,$(parts))

# The tests of package test, by the step that runs them. test-kafka has all that are not named here.
round-trip.tests := ComesBackFromKafka
kafka-core.tests := TheModelAnswers|NothingIsLostOrWrittenTwice|^TestATransaction|HangingTransactions|Secured|^TestChaos$$
old-brokers.tests := OldAndNewBrokers
docs.tests := Documented|TheReadme
install.tests := InstallFrom
relay.tests := Relay

# The adapters with their clients' own suites. watermill's has short timeouts of its own, so nothing runs beside it.
test-sarama test-kafkago test-watermill: test-%:
	@cd adapters/$* && $(racetest) -count=1 ./...

# go.mod files name the lowest versions. This part raises the modules that programs share with us, in a copy of the tree.
newest.library := github.com/twmb/franz-go github.com/twmb/franz-go/pkg/kmsg github.com/klauspost/compress github.com/pierrec/lz4/v4 \
  github.com/prometheus/client_golang google.golang.org/protobuf github.com/jhump/protoreflect/v2
newest.telemetry := go.opentelemetry.io/otel
newest.sarama := github.com/IBM/sarama
newest.kafkago := github.com/segmentio/kafka-go
newest.watermill := $(newest.sarama) github.com/ThreeDotsLabs/watermill github.com/ThreeDotsLabs/watermill-kafka/v3
raise = go get $(addsuffix @latest,$(1)) && go mod tidy
test-newest:
	@copy=$$(mktemp -d) && trap 'rm -rf "$$copy"' EXIT && tar -c --exclude=./.git --exclude=./bin --exclude=./dist . | tar -x -C "$$copy" && cd "$$copy" && \
	$(call raise,$(newest.library)) && $(gotest) -trimpath -short ./metrics ./registry ./internal/recordbatch \
	&& (cd telemetry && $(call raise,$(newest.telemetry)) && $(gotest) -trimpath -short .) \
	$(foreach a,sarama kafkago watermill,&& (cd adapters/$(a) && $(call raise,$(newest.$(a))) && $(gotest) -trimpath -short .))

test-old-brokers test-docs: test-%:
	@$(systemtest) -run '$($*.tests)' .

test-registries:
	@$(systemtest) ./registry/...

test-browser:
	@$(systemtest) ./live ./metrics

test-telemetry:
	@cd telemetry && $(racetest) .
	@$(systemtest) ./telemetry

test-install:
	@$(systemtest) -run '$(install.tests)' .
	@$(systemtest) ./platforms/...
	@$(call each,cmd/omnibus/release examples/libzstd,$(racetest) ./...)

test-platforms:
	@.ci/platforms

# Under wine, each file operation is a request to its server.
test-windows-logs:
	@.ci/platforms test -vet=off -short -timeout 30m ./cmd/omnibus/internal/follow

test-relay:
	@$(racetest) $(relay.packages)
	@$(systemtest) -run '$(relay.tests)' .
	@$(systemtest) ./sqlite ./service

relay.packages := ./sqloutbox ./cmd/omnibus/internal/relay

test-agent:
	@cd test/agent && $(gotest) -count=1 .

test-folders:
	@$(systemtest) ./folders

test-copy:
	@$(systemtest) ./copy

# All of the module test that no other step has. New tests and packages are here unless they are named above.
test-kafka:
	@packages=$$(go -C test list ./... | grep -vE '/test/(registry|live|metrics|telemetry|platforms|sqlite|service|folders|copy)(/|$$)') && \
	$(systemtest) -skip '$(subst $() ,|,$(foreach step,round-trip kafka-core old-brokers docs install relay,$($(step).tests)))' $$packages

test-bench:
	@$(call each,$(filter bench%,$(submodules)),$(gotest) -count=1 -p 1 ./...)

# The root module without -short: all seeds, and the tests that need Kafka, Postgres or keytool. Packages with goroutines or locks
# have the race detector.
command.packages = $(filter ./cmd/%,$(packages))
library.packages = $(filter-out ./cmd/%,$(packages))
test-command test-library: test-%:
	@$(racetest) $(filter-out $(relay.packages),$(filter $(concurrent),$($*.packages)))
	@$(gotest) $(filter-out $(relay.packages) $(concurrent),$($*.packages))

test-race-modules:
	@$(call each,test test/agent $(filter bench%,$(submodules)),$(racetest) -count=1 -short ./...)

# A failure prints its seed. Turn it into a regression test.
test-fresh-seeds:
	@OMNIBUS_TEST_SEED=fresh $(gotest) -count=1 ./internal/sim/coresim ./internal/sim/producersim ./internal/producertest ./embedded
	@export OMNIBUS_TEST_SEED=fresh; $(systemtest) -run 'TheModelAnswers|KeysGoWhere|ServeKilled|^TestChaos$$' .

test-mutants: sim-mutants
