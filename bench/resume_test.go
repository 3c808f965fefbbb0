package bench

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/bench/internal/nullack"
)

// fileBytes is the size of the input file.
const fileBytes = 1 << 30

// BenchmarkResume compares `omnibus produce` of a file of 1 GiB with and without --resume, with a broker that
// acknowledges at once.
func BenchmarkResume(b *testing.B) {
	dir := b.TempDir()
	program, input := buildCommand(b), filepath.Join(dir, "keyed.txt")
	writeKeyed(b, input)
	broker, err := nullack.Listen(nullack.Config{Topics: []nullack.Topic{{Name: "t", Partitions: 12}}})
	if err != nil {
		b.Fatal(err)
	}
	defer broker.Close()
	bookmark := filepath.Join(dir, "bookmark")
	for name, flags := range map[string][]string{"plain": nil, "resume": {"--resume=" + bookmark}} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(fileBytes)
			cpu := 0.0
			for b.Loop() {
				args := append([]string{"produce", "t", input, "--brokers", strings.Join(broker.Addresses(), ","), "--key-separator", ":"}, flags...)
				cmd := exec.CommandContext(b.Context(), program, args...)
				if out, err := cmd.CombinedOutput(); err != nil {
					b.Fatalf("%v\n%s", err, out)
				}
				cpu += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
				os.Remove(bookmark)
			}
			b.ReportMetric(cpu/float64(b.N), "cpu-s/op")
		})
	}
}

// writeKeyed writes a file of keys and values, with 200 bytes in a line.
func writeKeyed(b *testing.B, path string) {
	b.Helper()
	file, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	w := bufio.NewWriterSize(file, 1<<20)
	filling := strings.Repeat("x", 180)
	for i := range fileBytes / 200 {
		fmt.Fprintf(w, "%08d:%010d%s\n", i%100_000, i, filling)
	}
	if err := w.Flush(); err != nil {
		b.Fatal(err)
	}
}

// buildCommand builds omnibus and returns its path.
func buildCommand(t testing.TB) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "omnibus")
	if runtime.GOOS == "windows" {
		program += ".exe"
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", program, "./cmd/omnibus")
	build.Dir = ".." // its go.mod has the command's dependencies
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	return program
}
