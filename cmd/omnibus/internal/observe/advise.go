package observe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/advice"
)

const (
	// answerBytesMax is the maximum size of the page's answer. Real advice has a few kilobytes.
	answerBytesMax = 1 << 20
	// answerWithin is the timeout for the answer. The page needs some seconds if it has not observed the producer yet.
	answerWithin = time.Minute
)

// examplePage is the address of a live page.
const examplePage = "http://127.0.0.1:6060/debug/omnibus/"

// adviseOptions holds the command's arguments and flags.
type adviseOptions struct {
	// URL is the address of the live page.
	URL string
	// Output is text or json.
	Output cli.Output
}

// NewCmdAdvise returns the command.
func NewCmdAdvise(f *cli.Factory) *cobra.Command {
	o := &adviseOptions{}
	cmd := &cobra.Command{
		Use:   "advise URL",
		Short: "Say which settings of a running producer are worth changing",
		Long: `Ask a running program which settings of its producer are worth changing, and what that would do there: it
replays what the producer did in the last minute under other settings. URL is the program's live page (package live), or
the port that --live has.

Nothing is changed. It takes some seconds if nobody has asked before.`,
		Example: `  omnibus advise http://127.0.0.1:6060/debug/omnibus/
  omnibus advise 127.0.0.1:6060/debug/omnibus/ -o json
  omnibus advise 6060`,
		Args:    oneURL,
		PreRunE: func(*cobra.Command, []string) error { return o.Output.Check() },
		RunE: func(cmd *cobra.Command, args []string) error {
			o.URL = args[0]
			return runAdvise(cmd.Context(), f.IO, o)
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	o.Output.AddTo(cmd.Flags())
	return cmd
}

func oneURL(_ *cobra.Command, args []string) error {
	if len(args) == 1 {
		return nil
	}
	return cli.Usage(fmt.Errorf("%d arguments, want the address of the program's live page, as %s", len(args), examplePage))
}

// runAdvise requests the advice and prints it. The error carries the exit code.
func runAdvise(ctx context.Context, streams *cli.IO, o *adviseOptions) error {
	page, err := pageOf(o.URL)
	if err != nil {
		return cli.Usage(err)
	}
	list, err := ask(ctx, page.JoinPath("advice").String())
	if err != nil && strings.Trim(page.Path, "/") == "" && !errors.As(err, new(*url.Error)) { // a program's own server
		if found, other := ask(ctx, page.JoinPath("debug/omnibus/advice").String()); other == nil {
			list, err = found, nil
		}
	}
	if err != nil {
		return cli.Fatal(err)
	}
	if err := show(streams.Out, list, o.Output); err != nil && !cli.OutputClosed(err) {
		return cli.Fatal(fmt.Errorf("standard output: %w", err))
	}
	return nil
}

// pageOf parses the address of a live page. The address may lack its scheme, or be just a port of this machine, as for
// --live.
func pageOf(text string) (*url.URL, error) {
	if port := strings.TrimPrefix(text, ":"); isPort(port) {
		text = "127.0.0.1:" + port
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	page, err := url.Parse(text)
	if err != nil || page.Host == "" || page.Scheme != "http" && page.Scheme != "https" {
		return nil, errors.New("the URL is not one of a web page, as " + examplePage)
	}
	page.RawQuery, page.Fragment = "", ""
	return page, nil
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

// ask requests the advice from a live page.
func ask(ctx context.Context, address string) ([]advice.Advice, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, fmt.Errorf("ask for advice: %w", err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("ask for advice: %w", err)
	}
	defer response.Body.Close()
	page := response.Request.URL.Redacted()
	body, err := io.ReadAll(io.LimitReader(response.Body, answerBytesMax+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the advice: %w", err)
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s answers %q: %s", page, response.Status, reason(response, body))
	case len(body) > answerBytesMax:
		return nil, fmt.Errorf("%s answers more than %d bytes: that is no live page", page, answerBytesMax)
	}
	var list []advice.Advice
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, fmt.Errorf("%s answers something other than advice: is that a live page? %w", page, err)
	}
	return list, nil
}

// reasonBytesMax is the maximum length of a page's error message that is shown.
const reasonBytesMax = 300

// reason returns the message of a live page that gives no advice: its producer was closed, nothing has been sent yet, or
// the page is for other hosts.
func reason(response *http.Response, body []byte) string {
	live := response.StatusCode == http.StatusServiceUnavailable || response.StatusCode == http.StatusForbidden
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	said := strings.Join(strings.Fields(string(body[:min(len(body), reasonBytesMax)])), " ")
	if !live || kind != "text/plain" || said == "" {
		return "is a live page mounted there?"
	}
	return string(cli.Escape(nil, []byte(said)))
}

// show prints the advice, one piece on each line.
func show(out io.Writer, list []advice.Advice, output cli.Output) error {
	if len(list) == 0 && output == cli.OutputText {
		_, err := fmt.Fprintln(out, "Nothing is worth changing, or too few batches have left to tell.")
		return err
	}
	for i := range list {
		line := strings.ReplaceAll(fmt.Sprintf("%s (confidence: %s)", list[i].English, list[i].Confidence), "\n", " ")
		if err := output.Print(out, string(cli.Escape(nil, []byte(line))), &list[i]); err != nil {
			return err
		}
	}
	return nil
}
