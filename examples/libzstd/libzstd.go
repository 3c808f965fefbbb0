//go:build cgo

package libzstd

import (
	"github.com/valyala/gozstd"

	"github.com/omnibus-kafka/omnibus"
)

// New is an omnibus.Config.NewCompressor. It leaves the other codecs to omnibus.
func New(codec omnibus.Compression, level int) omnibus.Compressor {
	if codec != omnibus.CompressionZstd {
		return nil
	}
	return func(dst, src []byte) ([]byte, error) { return gozstd.CompressLevel(dst, src, level), nil }
}
