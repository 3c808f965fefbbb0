// Package folders tests `omnibus produce --resume` as a process, with files that are written and rotated meanwhile. The tests know only
// what a user knows: flags, exit codes, the kinds of messages, and the topic.
//
//	rotations_test.go   the kinds of rotation
//	judge_test.go       seeded and fixed runs of each kind
//	writers_test.go     runs with real loggers and rsync
//	run_test.go         one such run: a logger, and a command that is killed and paused
//	verdict_test.go     what its topic, messages and exit codes must be
//	kills_test.go       many logs at once, on real Kafka that fails
//	steps_test.go       new logs that are seen between any two steps of logrotate
//	recipes_test.go     the manual's recipes
//	perf_test.go        idle files, and the comparison with rsyslog
package folders
