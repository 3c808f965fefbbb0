// Package orders has the Protobuf messages of the benchmarks.
package orders
