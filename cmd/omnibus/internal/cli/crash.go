package cli

import (
	"fmt"
	"os"
	"runtime/debug"
)

// Recover reports a panic of the current goroutine and exits with ExitFatal. Every goroutine of a command must defer it.
// Otherwise the Go runtime would exit with 2, a code with another meaning here.
func (f *Factory) Recover() {
	if broken := recover(); broken != nil {
		f.ReportPanic(broken)
		f.ExitNow(ExitFatal)
	}
}

// ReportPanic reports a panic with the caller's stack.
func (f *Factory) ReportPanic(broken any) {
	f.PrintError(fmt.Sprintf("internal error, please report it: %v\n%s", broken, debug.Stack()))
}

// ExitNow ends the process at once.
func (f *Factory) ExitNow(code int) {
	if f.Exit == nil {
		os.Exit(code)
	}
	f.Exit(code)
}
