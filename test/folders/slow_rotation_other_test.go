//go:build unix && !linux

package folders

import "math/rand/v2"

// rotateSlowly needs Linux's ptrace to pause logrotate.
func (l *log) rotateSlowly(random *rand.Rand, _ func()) error { return l.rotate(random) }
