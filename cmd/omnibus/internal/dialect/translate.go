package dialect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// vocabulary describes a dialect other than Java's.
type vocabulary struct {
	// owner is the name of the client, for messages.
	owner string
	// prefix may precede names. It is removed from names that are unknown with it.
	prefix string
	rules  map[string]rule
	// java has the Java names that are valid in the dialect too.
	java names
	// secrets are the names of settings whose values must not be shown.
	secrets []string
	// combine translates what depends on several settings, and adds defaults.
	combine func(*translation)
}

// rule defines the translation of one setting. The zero rule leaves it to vocabulary.combine.
type rule struct {
	// alias is the main name of the setting. The rule of that name applies.
	alias string
	// to is the Java name of the setting.
	to string
	// turn converts the value to Java's. Nil means that it is the same. turn returns invalid values unchanged, because
	// omnibus.Config.Set reports them better.
	turn func(value string) (java, note string)
	// idle is the reason why the setting has no effect in omnibus, with advice.
	idle string
	// refused is the reason why the setting is a mistake in omnibus, with advice.
	refused string
	// unless lists values, in lower case, that an idle or refused setting may have because they request what omnibus does
	// anyway.
	unless []string
}

// entry is the last value given for a setting, and its index among all given settings.
type entry struct {
	Setting
	at int
}

// translation is the state of a translation.
type translation struct {
	*vocabulary
	// said has the given settings by the dialect's own names.
	said  map[string]entry
	weak  int // number of weak settings; they come first
	below Reading
	above Reading
}

// translate separates the settings that follow from the weak ones alone from those that depend on strong ones.
func (v *vocabulary) translate(weak, strong []Setting) (below, above Reading) {
	t := &translation{vocabulary: v, said: make(map[string]entry), weak: len(weak)}
	for at, s := range slices.Concat(weak, strong) {
		s.Name, s.Value = strings.TrimSpace(s.Name), strings.TrimSpace(s.Value)
		name, _ := v.known(s.Name)
		if before, again := t.said[name]; again && at < t.weak {
			t.note(before, "%s sets it again, and the last one holds", s.Origin)
		}
		t.said[name] = entry{s, at}
	}
	names := slices.SortedFunc(maps.Keys(t.said), func(a, b string) int { return t.said[a].at - t.said[b].at })
	for _, name := range names {
		t.apply(name, t.said[name])
	}
	v.combine(t)
	return t.below, t.above
}

// known returns the dialect's own name for a setting, and whether the dialect has it.
func (v *vocabulary) known(name string) (own string, known bool) {
	r, known := v.rules[name]
	if !known && v.prefix != "" {
		if short, cut := strings.CutPrefix(name, v.prefix); cut && (v.has(short) || v.java.has(short)) {
			name, r, known = short, v.rules[short], v.has(short)
		}
	}
	if r.alias != "" {
		return r.alias, true
	}
	return name, known
}

func (v *vocabulary) has(name string) bool {
	_, known := v.rules[name]
	return known
}

// apply applies the rule of a setting.
func (t *translation) apply(name string, e entry) {
	r, known := t.rules[name]
	switch {
	case !known && t.java.has(name):
		t.set(name, e.Value, e)
	case !known:
		guess := t.guess(name)
		if guess == "" {
			e.Name = javaconfig.Shown(e.Name, e.Value)
		}
		t.mistake(e, "it is a setting neither of %s nor of Java's producer%s", t.owner, guess)
	case slices.Contains(r.unless, strings.ToLower(e.Value)):
	case r.idle != "":
		t.note(e, "%s", r.idle)
	case r.refused != "":
		t.mistake(e, "%s", r.refused)
	case r.to != "":
		value, note := e.Value, ""
		if r.turn != nil {
			value, note = r.turn(value)
		}
		if note != "" {
			t.note(e, "%s", note)
		}
		t.set(r.to, value, e)
	}
}

// guess returns a question with the name that was probably meant, or "".
func (t *translation) guess(name string) string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(t.rules)), maps.Keys(t.java))
	slices.Sort(all)
	if guess := javaconfig.Guess(name, all); guess != "" {
		return ": did you mean " + guess + "?"
	}
	return ""
}

// set adds a Java setting that results from these entries. There are no entries for a default.
func (t *translation) set(name, value string, from ...entry) {
	origin, last := t.origin(name, from)
	to := t.reading(last)
	to.Settings = append(to.Settings, Setting{name, value, origin})
}

func (t *translation) note(e entry, format string, args ...any) {
	to := t.reading(e.at)
	to.Notes = append(to.Notes, fmt.Sprintf("%s: %s: %s", e.Origin, e.Name, fmt.Sprintf(format, args...)))
}

func (t *translation) mistake(e entry, format string, args ...any) {
	to := t.reading(e.at)
	to.Mistakes = append(to.Mistakes, errors.New(e.Origin+": "+e.Name+": "+fmt.Sprintf(format, args...)))
}

// reading returns the result that the setting with this index belongs to.
func (t *translation) reading(at int) *Reading {
	if at < t.weak {
		return &t.below
	}
	return &t.above
}

// origin returns the origin of the strongest entry, and its index. It adds the names of the entries that differ from the
// Java name.
func (t *translation) origin(name string, from []entry) (origin string, last int) {
	origin, last = t.owner+"'s default", -1
	var names []string
	for _, e := range from {
		if e.at > last {
			origin, last = e.Origin, e.at
		}
		if e.Name != name {
			names = append(names, e.Name)
		}
	}
	if len(names) > 0 {
		origin += " (" + strings.Join(names, ", ") + ")"
	}
	return origin, last
}

// all returns the entries of the given settings that have a value.
func (t *translation) all(names ...string) []entry {
	var found []entry
	for _, name := range names {
		found = append(found, t.said[name])
	}
	return spoken(found...)
}

// spoken returns the entries that have a value.
func spoken(entries ...entry) []entry {
	return slices.DeleteFunc(entries, func(e entry) bool { return e.Value == "" })
}

// text returns the value of a setting, or "" if it was not given.
func (t *translation) text(name string) string { return t.said[name].Value }
