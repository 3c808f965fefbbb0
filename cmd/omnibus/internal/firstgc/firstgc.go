// Package firstgc delays the command's first garbage collection. The initialization of its packages fills most of the 4 MB at
// which Go first collects, and two collections would be a quarter of the CPU time of a short run.
//
// It is a package of its own with few imports, so that it is initialized before those packages.
package firstgc

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
)

const (
	defaultPercent = 100
	startPercent   = 300 // the runtime scales its first goal with it: 12 MB
)

// delay ends once: after the first collection, or when the program sets a percentage.
var delay sync.Once

func init() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(startPercent)
		runtime.AddCleanup(new(*byte), endDelay, defaultPercent)
	}
}

func endDelay(percent int) { delay.Do(func() { debug.SetGCPercent(percent) }) }

// SetPercent is debug.SetGCPercent, with a value that outlasts the first collection.
func SetPercent(percent int) {
	endDelay(percent)
	debug.SetGCPercent(percent)
}
