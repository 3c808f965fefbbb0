// Package timerfd has a timer that Go's network poller waits for, on Linux.
//
// Go's own timers are expensive in a process that mostly sleeps. Setting one wakes the thread that waits in the poller. The poller
// counts in whole milliseconds, so it returns late, and from the timer's moment until then the runtime's monitor checks every 20 µs.
// At a hundred records a second, that is a quarter of a producer's CPU time.
//
// Like a socket, this timer does not follow the fake time of testing/synctest.
package timerfd
