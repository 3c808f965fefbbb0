// Package agent tests `omnibus agent` as a process, with unchanged producers of Java, Python, JavaScript and Go, on real Kafka.
package agent
