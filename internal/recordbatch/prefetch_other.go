//go:build !amd64

package recordbatch

// prefetchAfter does nothing on this processor.
func prefetchAfter(*byte) {}
