package clientconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// dialectSpec describes a dialect other than Java's.
type dialectSpec struct {
	// client is the name of the client, for messages.
	client string
	// prefix may precede names. It is removed from names that are unknown with it.
	prefix string
	rules  map[string]translationRule
	// java has the Java names that are valid in the dialect too.
	java JavaNames
	// secrets are the names of settings whose values must not be shown.
	secrets []string
	// combine translates what depends on several settings, and adds defaults.
	combine func(*translation)
}

// translationRule defines the translation of one setting. The zero rule leaves it to dialectSpec.combine.
type translationRule struct {
	// alias is the main name of the setting. The rule of that name applies.
	alias string
	// to is the Java name of the setting.
	to string
	// convert converts the value to Java's. Nil means that it is the same. It returns invalid values unchanged, because
	// omnibus.Config.Set reports them better.
	convert func(value string) (java, note string)
	// ignored is the reason why the setting has no effect in omnibus, with advice.
	ignored string
	// rejected is the reason why the setting is a mistake in omnibus, with advice.
	rejected string
	// unless lists values, in lower case, that an ignored or rejected setting may have because they request what omnibus does
	// anyway, or what the setting in to provides.
	unless []string
}

// givenSetting is the last value given for a setting, and its index among all given settings.
type givenSetting struct {
	Setting
	at int
}

// translation is the state of a translation.
type translation struct {
	*dialectSpec
	// given has the given settings by the dialect's own names.
	given     map[string]givenSetting
	fileCount int // number of weak settings; they come first
	fromFile  Result
	fromFlags Result
}

// translate separates the settings that follow from the weak ones alone from those that depend on strong ones.
func (v *dialectSpec) translate(weak, strong []Setting) (below, above Result) {
	t := &translation{dialectSpec: v, given: make(map[string]givenSetting), fileCount: len(weak)}
	for at, s := range slices.Concat(weak, strong) {
		s.Name, s.Value = strings.TrimSpace(s.Name), strings.TrimSpace(s.Value)
		name, _ := v.canonicalName(s.Name)
		if before, again := t.given[name]; again && at < t.fileCount {
			before.Name = javaconfig.DisplayName(before.Name, before.Value)
			t.addNote(before, "%s sets it again, and the last value is used", s.Origin)
		}
		t.given[name] = givenSetting{s, at}
	}
	names := slices.SortedFunc(maps.Keys(t.given), func(a, b string) int { return t.given[a].at - t.given[b].at })
	for _, name := range names {
		t.applyRule(name, t.given[name])
	}
	v.combine(t)
	return t.fromFile, t.fromFlags
}

// canonicalName returns the dialect's own name for a setting, and whether the dialect has it.
func (v *dialectSpec) canonicalName(name string) (own string, known bool) {
	r, known := v.rules[name]
	if !known && v.prefix != "" {
		if short, cut := strings.CutPrefix(name, v.prefix); cut && (v.has(short) || v.java.Has(short)) {
			name, r, known = short, v.rules[short], v.has(short)
		}
	}
	if r.alias != "" {
		return r.alias, true
	}
	return name, known
}

func (v *dialectSpec) has(name string) bool {
	_, known := v.rules[name]
	return known
}

// applyRule applies the rule of a setting.
func (t *translation) applyRule(name string, e givenSetting) {
	r, known := t.rules[name]
	accepted := slices.Contains(r.unless, strings.ToLower(e.Value))
	switch {
	case !known && t.java.Has(name):
		t.set(name, e.Value, e)
	case !known:
		guess := t.suggestName(name)
		if guess == "" {
			e.Name = javaconfig.DisplayName(e.Name, e.Value)
		}
		t.addError(e, "it is not a setting of %s or of Java's producer%s", t.client, guess)
	case r.ignored != "" && !accepted:
		t.addNote(e, "%s", r.ignored)
	case r.rejected != "" && !accepted:
		t.addError(e, "%s", r.rejected)
	case r.to != "":
		value, note := e.Value, ""
		if r.convert != nil {
			value, note = r.convert(value)
		}
		if note != "" {
			t.addNote(e, "%s", note)
		}
		t.set(r.to, value, e)
	}
}

// suggestName returns a question with the name that was probably meant, or "".
func (t *translation) suggestName(name string) string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(t.rules)), maps.Keys(t.java))
	slices.Sort(all)
	if guess := javaconfig.SuggestSetting(name, all); guess != "" {
		return ": did you mean " + guess + "?"
	}
	return ""
}

// set adds a Java setting that results from these entries. There are no entries for a default.
func (t *translation) set(name, value string, from ...givenSetting) {
	origin, strongest := t.strongestOrigin(name, from)
	to := t.resultFor(strongest.at)
	to.Settings = append(to.Settings, Setting{name, value, origin, strongest.Line})
}

func (t *translation) addNote(e givenSetting, format string, args ...any) {
	to := t.resultFor(e.at)
	to.Notes = append(to.Notes, Note{e.Setting, fmt.Sprintf(format, args...)})
}

func (t *translation) addError(e givenSetting, format string, args ...any) {
	to := t.resultFor(e.at)
	to.Errors = append(to.Errors, errors.New(e.Origin+": "+e.Name+": "+fmt.Sprintf(format, args...)))
}

// resultFor returns the result that the setting with this index belongs to.
func (t *translation) resultFor(at int) *Result {
	if at < t.fileCount {
		return &t.fromFile
	}
	return &t.fromFlags
}

// strongestOrigin returns the origin of the strongest entry, and that entry. It adds the names of the entries that differ from the
// Java name.
func (t *translation) strongestOrigin(name string, from []givenSetting) (origin string, strongest givenSetting) {
	origin, strongest.at = t.client+"'s default", -1
	var names []string
	for _, e := range from {
		if e.at > strongest.at {
			origin, strongest = e.Origin, e
		}
		if e.Name != name {
			names = append(names, e.Name)
		}
	}
	if len(names) > 0 {
		origin += " (" + strings.Join(names, ", ") + ")"
	}
	return origin, strongest
}

// givenSettings returns the entries of the given settings that have a value.
func (t *translation) givenSettings(names ...string) []givenSetting {
	var found []givenSetting
	for _, name := range names {
		found = append(found, t.given[name])
	}
	return filterNonEmpty(found...)
}

// filterNonEmpty returns the entries that have a value.
func filterNonEmpty(entries ...givenSetting) []givenSetting {
	return slices.DeleteFunc(entries, func(e givenSetting) bool { return e.Value == "" })
}

// value returns the value of a setting, or "" if it was not given.
func (t *translation) value(name string) string { return t.given[name].Value }
