//go:build !windows

package embedded

import "github.com/twmb/franz-go/pkg/kfake"

// dataDirOptions makes kfake store its files in a directory.
func dataDirOptions(path string) []kfake.Opt { return []kfake.Opt{kfake.DataDir(path)} }
