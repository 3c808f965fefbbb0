// Package observe watches producers from outside. It serves a command's metrics and its live page, for --metrics and --live.
// It also implements `omnibus advise`, which asks such a page which settings of its producer should be changed.
//
// Listen opens the addresses before anything is sent, so that a mistake in them is reported early. While there is no
// producer, the live page has only the service's report. This is so at the beginning, and while a relay stands by.
package observe
