package tail

import (
	"testing"
	"unicode/utf8"
)

func TestEscapePath_IsValidUTF8AndReversible(t *testing.T) {
	for _, path := range []string{"", "app.log", "日志/\ufffd.log", "caf\xe9.log", "\xd6\xd0\xce\xc4ab", "中\xe4\xb8"} {
		escaped := EscapePath(path)
		if !utf8.ValidString(escaped) || UnescapePath(escaped) != path || utf8.ValidString(path) && escaped != path {
			t.Errorf("%q is escaped as %q, and unescaped as %q", path, escaped, UnescapePath(escaped))
		}
	}
}
