// These tests only read a file, and Grafana's packages take a minute to compile for the race detector.
//go:build !race

package metrics

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	board "github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// columns is the width of a dashboard.
const columns = 24

// classic is a dashboard in the format that every Grafana accepts.
//
//lint:ignore SA1019 its successor needs Grafana 13
type classic = board.Dashboard

// TestGrafanaKnowsAllOfTheDashboard checks the dashboard with Grafana's own packages. They do not support __inputs, which
// only the import dialog fills in. A dashboard with a variable for the data source can also be provisioned as a file.
func TestGrafanaKnowsAllOfTheDashboard(t *testing.T) {
	text, err := os.ReadFile(dashboard)
	if err != nil {
		t.Fatal(err)
	}
	units := unitsOfGrafana(t)
	for _, wrong := range wrongWith(text, units) {
		t.Error(wrong)
	}
	for _, c := range []struct{ old, spoilt, want string }{
		{`"showLegend": true`, `"showLegends": true`, "panels[0].options.legend.showLegend: required field is missing"},
		{`"legendFormat"`, `"legend"`, "unexpected field 'legend'"},
		{`"lineWidth"`, `"lineWeight"`, "unexpected field 'lineWeight'"},
		{`"overrides"`, `"override"`, "unexpected field 'override'"},
		{`"title"`, `"__inputs": [], "title"`, "unexpected field '__inputs'"},
		{`"type": "timeseries"`, `"type": "graph"`, `panel 1: no panel is called "graph"`},
		{`"unit": "ops"`, `"unit": "records"`, `panel 1: no unit is called "records"`},
		{`"x": 12`, `"x": 11`, `panel 2: it lies on "Records by outcome"`},
		{`"x": 12`, `"x": 13`, "panel 2: it sticks out"},
		{`"id": 2`, `"id": 1`, `panel 2: "Records by outcome" has the same id`},
		{`"name": "client_id"`, `"name": "client"`, "no variable is called client_id"},
		{`"uid": "${datasource}"`, `"uid": "${DS_PROMETHEUS}"`, "no variable is called DS_PROMETHEUS"},
		{`"schemaVersion": `, `"schemaVersion": 9`, "is newer than Grafana's"},
	} {
		spoilt := strings.Replace(string(text), c.old, c.spoilt, 1)
		if found := strings.Join(wrongWith([]byte(spoilt), units), "\n"); !strings.Contains(found, c.want) {
			t.Errorf("%s instead of %s: found %q, want %q", c.spoilt, c.old, found, c.want)
		}
	}
}

// wrongWith lists the parts of a dashboard that Grafana does not support, or would change.
func wrongWith(text []byte, units map[string]bool) []string {
	plugins.RegisterDefaultPlugins()
	var d classic
	// The strict decoder skips the panels, and does not check their fields strictly.
	var raw struct {
		Panels []struct{ FieldConfig json.RawMessage }
	}
	wrong := complaints("", new(classic).UnmarshalJSONStrict(text), json.Unmarshal(text, &d), json.Unmarshal(text, &raw))
	wrong = append(wrong, complaints("", d.Validate(), current(&d))...)
	wrong = append(wrong, complaints("", unknownVariables(&d, text)...)...)
	for i, p := range d.Panels {
		wrong = append(wrong, complaints(fmt.Sprintf("panel %d: ", i+1), new(board.FieldConfigSource).UnmarshalJSONStrict(raw.Panels[i].FieldConfig),
			known(p.Panel, units), placed(p.Panel, d.Panels[:i]))...)
	}
	return wrong
}

// complaints returns the texts of errors. Grafana's lists of errors may be empty, but not nil.
func complaints(where string, errs ...error) (texts []string) {
	for _, err := range errs {
		list := new(cog.BuildErrors)
		if errors.As(err, list) {
			for _, one := range *list {
				texts = append(texts, where+one.Error())
			}
		} else if err != nil {
			texts = append(texts, where+err.Error())
		}
	}
	return texts
}

// current checks that Grafana supports the schema version of a dashboard.
func current(d *classic) error {
	if newest := board.NewDashboard().SchemaVersion; d.SchemaVersion > newest {
		return fmt.Errorf("schema version %d is newer than Grafana's, %d", d.SchemaVersion, newest)
	}
	return nil
}

func unknownVariables(d *classic, text []byte) (unknown []error) {
	variables := make(map[string]bool)
	for _, v := range d.Templating.List {
		variables[v.Name] = true
	}
	for _, used := range regexp.MustCompile(`\$\{?(\w+)`).FindAllSubmatch(text, -1) {
		if name := string(used[1]); !variables[name] && !strings.HasPrefix(name, "__") { // Grafana's own variables begin with __
			unknown = append(unknown, fmt.Errorf("no variable is called %s", name))
		}
	}
	return unknown
}

// known checks that Grafana has a panel's type and its unit.
func known(p *board.Panel, units map[string]bool) error {
	if _, ok := cog.ConfigForPanelcfgVariant(p.Type); !ok {
		return fmt.Errorf("no panel is called %q", p.Type)
	}
	if unit := p.FieldConfig.Defaults.Unit; unit != nil && !units[*unit] {
		return fmt.Errorf("no unit is called %q", *unit)
	}
	return nil
}

// placed checks that a panel does not overlap the ones before it, and fits the columns.
func placed(p *board.Panel, before []board.PanelOrRowPanel) error {
	at := p.GridPos
	if at.X+at.W > columns {
		return fmt.Errorf("it sticks out of the %d columns", columns)
	}
	for _, other := range before {
		if *other.Panel.Id == *p.Id {
			return fmt.Errorf("%q has the same id", *other.Panel.Title)
		}
		if o := other.Panel.GridPos; at.X < o.X+o.W && o.X < at.X+at.W && at.Y < o.Y+o.H && o.Y < at.Y+at.H {
			return fmt.Errorf("it lies on %q", *other.Panel.Title)
		}
	}
	return nil
}

// unitsOfGrafana returns the valid names of units.
func unitsOfGrafana(t *testing.T) map[string]bool {
	t.Helper()
	compiled := func(path string) (io.ReadCloser, error) { // go/build finds no source in a test that was built with -trimpath
		file, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	}
	known, err := importer.ForCompiler(token.NewFileSet(), "gc", compiled).Import("github.com/grafana/grafana-foundation-sdk/go/units")
	if err != nil {
		t.Fatal(err)
	}
	units := make(map[string]bool)
	for _, name := range known.Scope().Names() {
		units[constant.StringVal(known.Scope().Lookup(name).(*types.Const).Val())] = true
	}
	return units
}
