package cli

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// hiddenSecret is printed in place of a secret.
const hiddenSecret = "[hidden]"

// secretWord matches the end of the name of a setting, a flag or a parameter whose value is secret.
const secretWord = `(?i:pass(?:word|wd|phrase)|\bpass|pwd|secret|token|user\.info|(?:api|access)[-_.]?key|(?:ssl\.keystore|private)\.key|key\.pem|jaas\.config)`

// secretPatterns find the secrets in an argument. The first group leads to the secret, and the second is the secret.
var secretPatterns = []*regexp.Regexp{
	// scheme://user:password@host. Users do not escape the password, so it ends at the last @. Digits before a slash are a port.
	regexp.MustCompile(`(?s)://([^:/\s]*:)(\d+|\d*[^\d/?].*|/.*)@`),
	// The same without a scheme, if a port, a path or MySQL's tcp(…) shows that it is an address. C:\ begins a path.
	regexp.MustCompile(`(?s)(?:^|[=,])([\w.%+~-]+:)([^/\\].*)@[\w.-]*[:/(]`),
	// name=value as a whole argument, as the value of a flag, or as the first of libpq's pairs.
	regexp.MustCompile(`(?s)^(?:--[\w.-]+=|-[A-Za-z]=?)?[\w.-]*(` + secretWord + `\s*=\s*)(.+)`),
	// name=value within an argument: in a URL's query, among libpq's pairs, or in a JAAS configuration.
	regexp.MustCompile(`(` + secretWord + `\s*=\s*)('(?:\\.|[^'\\])*'?|"(?:\\.|[^"\\])*"?|[^\s&]+)`),
	// An HTTP header.
	regexp.MustCompile(`(?is)(authorization\s*[=:]\s*)(.+)`),
}

// secretName matches an argument that makes the next one a secret: a flag, or a setting whose equals sign is missing.
var secretName = regexp.MustCompile(`^(?:--|sasl\.|ssl\.|basic\.|bearer\.|schema\.)[\w.-]*` + secretWord + `$`)

// A secret is hidden after the text that leads to it in its argument, such as "user:". Only one that is no plain word is hidden
// everywhere, with an empty lead. The password "relay" would otherwise hide that word in every message, and so give itself away.
type secret struct{ lead, text string }

const (
	// partialSecretMin is the length from which the beginning of a secret is hidden too. Messages may shorten an argument, or split it.
	partialSecretMin = 4
	// distinctSecretMin is the length from which a secret is unlikely to be in a message by chance, unless it is a word.
	distinctSecretMin = 6
)

// Secrets are the secrets in the arguments of a command line.
type Secrets []secret

// FindSecrets returns the secrets in the arguments, whether or not they are in a place where the command expects one.
func FindSecrets(args []string) Secrets {
	var found Secrets
	for i, arg := range args {
		for _, pattern := range secretPatterns {
			for _, match := range pattern.FindAllStringSubmatch(arg, -1) {
				lead, text := match[1], match[2]
				found.add(lead, text)
				if bare := strings.Trim(text, `"'`); isDistinct(bare) {
					found.add("", bare)
				}
			}
		}
		if i > 0 && secretName.MatchString(args[i-1]) && !strings.HasPrefix(arg, "--") {
			found.add("", arg)
		}
	}
	return found
}

func isDistinct(text string) bool {
	return len(text) >= distinctSecretMin && strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) })
}

// add adds a secret in each spelling that messages use: as it is, quoted, and quoted again by a log.
func (s *Secrets) add(lead, text string) {
	if text == "" {
		return
	}
	for _, first := range spellings(text) {
		for _, second := range spellings(first) {
			if found := (secret{lead, second}); !slices.Contains(*s, found) {
				*s = append(*s, found)
			}
		}
	}
}

// spellings returns a text as it is, and as it stands between the quotes of Go and of JSON, and in a file of properties.
func spellings(text string) []string {
	quoted := strconv.Quote(text)
	inGo := quoted[1 : len(quoted)-1]
	inProperties := strings.ReplaceAll(text, `\`, `\\`)
	return []string{text, inGo, jsonEscapes.Replace(inGo), inProperties}
}

// jsonEscapes has the characters that encoding/json escapes and Go does not.
var jsonEscapes = strings.NewReplacer("<", `\u003c`, ">", `\u003e`, "&", `\u0026`)

// Hide returns text without the secrets.
func (s Secrets) Hide(text string) string {
	var out strings.Builder
	for len(text) > 0 {
		from, to := s.match(text)
		if to == 0 {
			out.WriteByte(text[0])
			text = text[1:]
			continue
		}
		out.WriteString(text[:from] + hiddenSecret)
		text = text[to:]
	}
	return out.String()
}

// match returns the place of the longest secret whose lead begins text. to is 0 if there is none.
func (s Secrets) match(text string) (from, to int) {
	for _, known := range s {
		if commonPrefixLen(text, known.lead) < len(known.lead) {
			continue
		}
		common := commonPrefixLen(text[len(known.lead):], known.text)
		isWhole := common == len(known.text)
		isPart := common >= partialSecretMin && known.lead != ""
		if end := len(known.lead) + common; (isWhole || isPart) && end > to {
			from, to = len(known.lead), end
		}
	}
	return from, to
}

// commonPrefixLen ignores case, because a message may show a value as it was normalized.
func commonPrefixLen(a, b string) int {
	n := 0
	for n < len(a) && n < len(b) && lowerASCII(a[n]) == lowerASCII(b[n]) {
		n++
	}
	return n
}

func lowerASCII(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}

// HideSecrets returns a value without the secrets that it has. It is for values of variables and files; those of arguments are hidden
// in all output.
func HideSecrets(value string) string { return FindSecrets([]string{value}).Hide(value) }
