package clientconfig

// Rejects reports whether the setting is a mistake, at least with some values.
func (d Dialect) Rejects(name string) bool { return d.spec().rules[name].rejected != "" }

// DanglingNames returns the names in the dialect's rules and secrets that do not lead to a setting.
func (d Dialect) DanglingNames(isJava func(name string) bool) (names []string) {
	v := d.spec()
	for _, r := range v.rules {
		if r.to != "" && !isJava(r.to) {
			names = append(names, r.to)
		}
		if target, ok := v.rules[r.alias]; r.alias != "" && (!ok || target.alias != "") {
			names = append(names, r.alias)
		}
	}
	for _, name := range v.secrets {
		if !v.has(name) && !isJava(name) {
			names = append(names, name)
		}
	}
	return names
}
