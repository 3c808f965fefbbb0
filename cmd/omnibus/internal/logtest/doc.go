// Package logtest writes, rotates and deletes a log between any two system calls of its reader, as if that had been paused there. It
// needs Linux.
package logtest
