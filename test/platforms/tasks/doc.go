// Package tasks tests the main tasks of the command and a journal with real processes, without a shell or signals, so that the
// tests run on every system. .ci/platforms runs them under wine.
package tasks
