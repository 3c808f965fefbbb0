package journalsource

import "github.com/omnibus-kafka/omnibus/internal/forwarder"

// Handle is what an omnibus.Journal opens. Only this module can name the type, so a program cannot implement that interface by accident.
type Handle struct {
	// Source has the records. Its receiver closes it.
	Source forwarder.Source
	// Disk is the same source if callers can append to it, and else nil.
	Disk *Source
}

// Handle returns the handle of s.
func (s *Source) Handle() Handle { return Handle{Source: s, Disk: s} }
