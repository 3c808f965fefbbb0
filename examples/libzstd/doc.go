// Package libzstd shows how a program compresses with zstd's C library instead of the built-in Go implementation:
//
//	producer, err := omnibus.Open(ctx, omnibus.Config{Compression: omnibus.CompressionZstd, NewCompressor: libzstd.New})
//
// It is a module of its own because it needs cgo. Copy New into your program.
package libzstd
