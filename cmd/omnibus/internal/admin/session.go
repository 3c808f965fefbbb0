package admin

import (
	"bufio"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Session is a command's connection to a cluster, with its output.
type Session struct {
	Client  *kadm.Client
	Who     broker.Principal
	Cluster string // for messages
	Config  omnibus.Config
	Out     *bufio.Writer
}

// Do connects to the cluster, calls work and closes the connection. The error carries the exit code.
func Do(ctx context.Context, f *cli.Factory, flags *connect.Flags, work func(context.Context, *Session) error) (err error) {
	target, err := flags.Open(ctx, f)
	if err != nil {
		return err
	}
	defer target.End(&err)
	target.Log(f.Logger())
	client, err := Open(target.Config)
	if err != nil {
		return cli.Fatal(err)
	}
	defer client.Close()
	bounded, cancel := Bounded(ctx)
	defer cancel()
	out := bufio.NewWriter(f.IO.Out)
	err = work(bounded, &Session{Client: client, Who: Identity(target.Config), Cluster: target.Cluster, Config: target.Config, Out: out})
	if flushErr := out.Flush(); flushErr != nil && !cli.OutputClosed(flushErr) {
		err = errors.Join(err, flushErr)
	}
	return cli.Failure(ctx, err)
}
