//go:build unix

package operators

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
)

// process is a sender. Its standard error goes to a file.
type process struct {
	cmd    *exec.Cmd
	stderr string
	done   chan struct{}
	// records is the number of records of the run when the process began.
	records int
	// again is set if the process sends records in doubt again.
	again bool
}

func startProcess(cmd *exec.Cmd, stderr string) (*process, error) {
	file, err := os.Create(stderr)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cmd.Stderr = file
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, stderr: stderr, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		cmd.Wait()
	}()
	return p, nil
}

func (p *process) said() string {
	text, _ := os.ReadFile(p.stderr)
	return string(text)
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// failed reports whether the process exited with an error. A signal is not one. Nor is the report of lines that `again` has given up.
func (p *process) failed() bool {
	const badInput, interrupted = 4, 130
	if !p.exited() {
		return false
	}
	code := p.cmd.ProcessState.ExitCode()
	return code > 0 && code != interrupted && !(p.again && code == badInput && strings.Contains(p.said(), "[lost]"))
}

var namesAgain = regexp.MustCompile(`--on-doubt again|\.Again\b`)

// stopped reports whether the process needs an operator. In doubt, a journal and a relay keep running for their other topics.
func (p *process) stopped() bool { return p.failed() || !p.again && namesAgain.MatchString(p.said()) }

// freeze suspends the process, if there is one, until thaw is called.
func (p *process) freeze() (thaw func()) {
	if p == nil {
		return func() {}
	}
	p.cmd.Process.Signal(syscall.SIGSTOP)
	return func() { p.cmd.Process.Signal(syscall.SIGCONT) }
}
