// Package glossary has the phrases of the library's errors that the command words in its own way. An error is built from these
// constants, so rewording one changes both sides.
//
// The command replaces them in texts, and not in errors, because journals and outboxes store the texts.
package glossary

import "strings"

// The phrases, as the library has them.
const (
	CreateTopic       = "kafka-topics.sh --create --topic "
	AddPartitions     = "kafka-topics.sh --alter --partitions"
	TrustStore        = "ssl.truststore.location, or RootCAs in Config.TLS"
	KeyStore          = "ssl.keystore.location, or Certificates in Config.TLS"
	JournalAgain      = "journal.Journal.Again (--on-doubt again)"
	OrZeroTimestamp   = "; leave Record.Timestamp zero to use the current time"
	OrChoosePartition = "; or set Record.Partition"
)

var forCommand = strings.NewReplacer(
	CreateTopic, "omnibus topic create ",
	AddPartitions, "omnibus topic alter TOPIC --partitions N",
	TrustStore, "--tls-ca, or ssl.truststore.location",
	KeyStore, "ssl.keystore.location",
	JournalAgain, "--on-doubt again",
	OrZeroTimestamp, "",
	OrChoosePartition, "",
)

// ForCommand returns a text with the command's words for these phrases.
func ForCommand(text string) string { return forCommand.Replace(text) }
