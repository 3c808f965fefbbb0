// Package registry has the tests that need real schema registries and the deserializers of other clients.
//
//	go test ./registry                                     a few hundred values of each kind
//	OMNIBUS_REGISTRY_RECORDS=10000 go test -timeout 30m ./registry
//
// Maven installs Apicurio's registry and its Java deserializers, pip installs Confluent's Python client. Both are kept in
// kafkatest's cache for Kafka. If Java, Maven or Python is missing, the tests are skipped, or fail with CI=true.
//
//	loss_test.go      the registry is killed and restarted under load: nothing wrong is written
//	options_test.go   all types of schemas with all ways to find them
//	others_test.go    Confluent's Python client reads the records, with the schema id in front and in a header
//	java_test.go      Apicurio's Java deserializers read them too
//	copy_test.go      both read what `omnibus copy` has moved to a registry that numbers differently
//	services_test.go  the agent and the relay encode JSON through kills, new versions and an outage; Python reads it
//	values_test.go    the values, drawn from a seed
package registry
