package observe

import (
	"testing"

	"github.com/spf13/pflag"
)

func TestErrorsOnThePageNameOnlyFlagsThatTheCommandHas(t *testing.T) {
	for flag, want := range map[string]string{"bytes-max": "raise --bytes-max", "other": "raise BytesMax"} {
		command := pflag.NewFlagSet("command", pflag.ContinueOnError)
		command.Int(flag, 0, "")
		var f Flags
		f.AddTo(command)

		if got := f.ErrorRewriter()("raise BytesMax"); got != want {
			t.Errorf("with --%s: got %q, want %q", flag, got, want)
		}
	}
}
