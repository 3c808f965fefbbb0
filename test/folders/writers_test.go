//go:build unix

package folders

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gopkg.in/natefinch/lumberjack.v2"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// writer is a real logger or tool, which decides by itself how files are written and rotated.
type writer struct {
	name string
	// log is the argument for a bookmark, in the folder "logs". pattern is the one for a journal. Without it, a flag asks for the journal.
	log, pattern string
	// install returns the function that logs each line of its input.
	install func(*testing.T) logFunc
	is      traits
}

type logFunc func(folder string, lines io.Reader) error

var writers = []writer{
	{name: "lumberjack", log: "app.log", pattern: "*.log", install: withLumberjack, is: quick},
	{name: "rsync", log: "app.log", pattern: "*", install: withRsync, is: quick},
	{name: "python-size", log: "app.log", pattern: "*", install: withPython("size")},
	{name: "python-time", log: "app.log", pattern: "*.log", install: withPython("time")},
	{name: "log4j2", log: "app.log", pattern: "*.log", install: withLog4j2},
	{name: "pino-roll", log: "current.log", install: withNode("pino-roll")},
	{name: "winston", log: "current.log", install: withNode("winston")},
}

// TestRealWriters follows each writer with both kinds of state, as a service and as by cron. The command is killed at random.
func TestRealWriters(t *testing.T) {
	j, first := newJudge(t), testutil.Seed(t)
	j.slots = make(chan struct{}, 8) // a writer may be a virtual machine
	for _, w := range writers {
		if testing.Short() && w.is&quick == 0 {
			continue
		}
		t.Run(w.name, func(t *testing.T) {
			defer j.running.Wait()
			log := w.install(t)
			for i := range number(t, "OMNIBUS_TEST_SEEDS", 1) {
				for _, state := range []string{"bookmark", "journal"} {
					j.beginWriter(t, w, log, state, "service", first+uint64(i))
					j.beginWriter(t, w, log, state, "cron", first+uint64(i))
				}
			}
		})
	}
}

func (j *judge) beginWriter(t *testing.T, w writer, log logFunc, state, mode string, seed uint64) {
	kind := rotation{name: w.name, is: piped}
	argument := w.log
	if state == "journal" && w.pattern != "" {
		argument = w.pattern
	} else if state == "journal" {
		kind.prepare = func(r *run) { r.flags = []string{"--path-key"} }
	}

	j.begin(t, fmt.Sprint(state, "/", mode, "/", seed), func(t *testing.T) {
		_, random := kind.draw(seed)
		r := j.newRun(t, kind, setting{argument: argument}, random, j.program)
		disturb := r.disturb
		if mode == "cron" {
			disturb = r.disturbCron
		}
		r.try(func(r *run) { r.playWriter(w, log, disturb) }, fmt.Sprintf("OMNIBUS_TEST_SEED=%d go -C test test ./folders -run '%s'", seed, t.Name()))
	})
}

// playWriter passes the logger's lines to a writer, and returns when that has ended.
func (r *run) playWriter(w writer, log logFunc, disturb func()) {
	lines, pipe, err := os.Pipe()
	must(r.t, err)
	defer pipe.Close()
	r.logger.file = pipe
	ended := make(chan error, 1)
	go func() {
		defer lines.Close()
		ended <- log(r.inLogs(""), lines)
	}()

	r.logger.write(1)
	testutil.Eventually(r.t, "the writer has begun its log", func() bool {
		info, err := os.Stat(r.inLogs(w.log))
		return (err == nil && info.Size() > 0) || len(ended) > 0
	})
	r.runOnce() // files that are rotated before the first start are not sent

	for range roundsPerRun {
		for range 1 + r.random.IntN(4) {
			r.write()
			time.Sleep(time.Duration(r.random.IntN(150)) * time.Millisecond)
		}
		disturb()
	}

	must(r.t, r.logger.close())
	must(r.t, <-ended)
	if r.follower.process != nil {
		r.catchUp() // a service needs no further run
	}
}

// disturbCron may run the command once, and may kill that run.
func (r *run) disturbCron() {
	switch r.random.IntN(4) {
	case 0:
		r.runOnce()
	case 1:
		r.step("start with --exit-at-end")
		r.follower.start("--exit-at-end")
		r.write()
		time.Sleep(time.Duration(r.random.IntN(300)) * time.Millisecond)
		r.end(syscall.SIGKILL)
	}
}

// withLumberjack asks for each rotation, because the smallest size of a file is a megabyte.
func withLumberjack(*testing.T) logFunc {
	const linesPerFile = 150
	return func(folder string, lines io.Reader) (err error) {
		log := &lumberjack.Logger{Filename: filepath.Join(folder, "app.log"), Compress: true}
		scanner := bufio.NewScanner(lines)
		for n := 1; err == nil && scanner.Scan(); n++ {
			_, err = fmt.Fprintln(log, scanner.Text())
			if err == nil && n%linesPerFile == 0 {
				time.Sleep(2 * time.Millisecond) // its names have milliseconds
				err = log.Rotate()
			}
		}

		// Close does not wait for the compression.
		for deadline := time.Now().Add(testutil.Timeout); time.Now().Before(deadline); time.Sleep(tick) {
			if plain, _ := filepath.Glob(filepath.Join(folder, "app-*.log")); len(plain) == 0 {
				break
			}
		}
		return errors.Join(err, scanner.Err(), log.Close())
	}
}

// withRsync mirrors a log whose writer has a buffer, so that most copies end within a line.
func withRsync(t *testing.T) logFunc {
	rsync := testutil.RequireProgram(t, "rsync")
	return func(folder string, lines io.Reader) error {
		origin := filepath.Join(folder, "..", "origin")
		for block := make([]byte, 16<<10); ; {
			n, err := lines.Read(block[:1+rand.IntN(len(block))])
			if err == io.EOF {
				return nil
			}
			err = errors.Join(err, appendTo(filepath.Join(origin, "app.log"), block[:n]))
			if err = errors.Join(err, execute(nil, rsync, "-a", origin+"/", folder)); err != nil {
				return err
			}
		}
	}
}

func withPython(trigger string) func(*testing.T) logFunc {
	return func(t *testing.T) logFunc {
		python := testutil.RequireProgram(t, "python3")
		return func(folder string, lines io.Reader) error {
			return execute(lines, python, "testdata/handlers.py", trigger, filepath.Join(folder, "app.log"))
		}
	}
}

func withLog4j2(t *testing.T) logFunc {
	const version = "2.24.3"
	java, mvn := testutil.RequireProgram(t, "java"), testutil.RequireProgram(t, "mvn")
	jars := installed(t, "log4j-"+version, func(dir string) (err error) {
		for _, artifact := range []string{"log4j-api", "log4j-core"} {
			err = errors.Join(err, execute(nil, mvn, "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy",
				"-Dartifact=org.apache.logging.log4j:"+artifact+":"+version, "-DoutputDirectory="+dir))
		}
		return err
	})
	return func(folder string, lines io.Reader) error {
		return execute(lines, java, "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(jars, "*"), "-Dfolder="+folder,
			"-Dlog4j2.configurationFile=testdata/log4j2.properties", "testdata/Log4j2.java")
	}
}

func withNode(logger string) func(*testing.T) logFunc {
	return func(t *testing.T) logFunc {
		node, npm := testutil.RequireProgram(t, "node"), testutil.RequireProgram(t, "npm")
		modules := installed(t, "node-loggers-1", func(dir string) error {
			return execute(nil, npm, "install", "--prefix", dir, "--no-audit", "--no-fund", "--ignore-scripts",
				"pino-roll@4.0.0", "winston@3.19.0", "winston-daily-rotate-file@5.0.0")
		})
		t.Setenv("NODE_PATH", filepath.Join(modules, "node_modules"))
		return func(folder string, lines io.Reader) error {
			return execute(lines, node, "testdata/loggers.js", logger, folder)
		}
	}
}

// execute runs a program to its end. The error has what it has printed.
func execute(input io.Reader, program string, args ...string) error {
	command := exec.Command(program, args...)
	command.Stdin = input
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// installed returns a folder of the tests' cache, which install fills if it is missing.
func installed(t *testing.T, name string, install func(dir string) error) string {
	user, _ := os.UserCacheDir()
	cache := cmp.Or(os.Getenv("OMNIBUS_KAFKA_CACHE"), filepath.Join(user, "omnibus-kafkatest"))
	dir := filepath.Join(cache, name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}

	must(t, os.MkdirAll(cache, 0o755))
	partial, err := os.MkdirTemp(cache, "filling-")
	must(t, err)
	defer os.RemoveAll(partial)
	must(t, install(partial))
	os.Rename(partial, dir) // fails if another process was faster
	return dir
}
