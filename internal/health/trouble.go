package health

import (
	"cmp"
	"slices"
	"time"
)

// Kind is what a trouble is about.
type Kind string

// The kinds of trouble. docs/services.md and the live page have each of them.
const (
	Doubt    Kind = "doubt"    // a topic's records wait for an operator
	Database Kind = "database" // State.DatabaseErr
	Journal  Kind = "journal"  // no new records are accepted, of one topic or of any
	Cluster  Kind = "cluster"  // no broker responds
	Broker   Kind = "broker"   // records wait for one broker
	Registry Kind = "registry" // State.RegistryErr
	Source   Kind = "source"   // State.SourceErr
	File     Kind = "file"     // State.UnsentFiles
	Topic    Kind = "topic"    // a topic's records wait
	Sending  Kind = "sending"  // stored records wait, and neither a broker nor a topic is the cause
	Input    Kind = "input"    // State.RejectedInput has grown lately
)

// Kinds has all kinds, the most urgent first.
var Kinds = []Kind{Doubt, Database, Journal, Cluster, Broker, Registry, Source, File, Topic, Sending, Input}

// isAboutKafka reports whether only a producer can see the trouble, and an outage of the cluster would explain it.
func (k Kind) isAboutKafka() bool { return k == Broker || k == Topic || k == Sending }

// Subject identifies a trouble. At most one field beside Kind is set.
type Subject struct {
	Kind   Kind   `json:"kind"`
	Topic  string `json:"topic,omitempty"`
	File   string `json:"file,omitempty"`
	Broker string `json:"broker,omitempty"`
}

// Name returns the topic, the file or the broker's id, or "" if the trouble has none.
func (s Subject) Name() string { return cmp.Or(s.Topic, s.File, s.Broker) }

func compareSubjects(a, b Subject) int {
	return cmp.Or(slices.Index(Kinds, a.Kind)-slices.Index(Kinds, b.Kind), cmp.Compare(a.Name(), b.Name()))
}

// Trouble is a lasting condition that keeps records from Kafka.
type Trouble struct {
	Subject
	// Since is when the condition was first seen.
	Since time.Time `json:"since"`
	// Error is the latest reason, and Cause its class.
	Cause Cause  `json:"cause,omitempty"`
	Error string `json:"error"`
}

// Change is what has happened to a trouble.
type Change string

// The changes of a trouble.
const (
	Began Change = "began"
	Ended Change = "ended"
	// Unknown means that the service stands by now, and cannot see the end.
	Unknown Change = "unknown"
)

// Event is a change of the list of troubles.
type Event struct {
	Trouble
	Change Change
	// Lasted is set unless the trouble has just begun.
	Lasted time.Duration
}
