package report

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Dimensions of the chart in pixels. Each workload is a row. The x axis is logarithmic, with a step for each doubling.
const (
	chartWidth  = 880
	chartLeft   = 320 // where the axis begins
	chartRight  = 30
	chartTop    = 96
	chartRow    = 30
	chartBottom = 34
	markRadius  = 6
)

// marker is the symbol of a client. It has a shape in addition to the colour, for readers with a colour vision deficiency.
type marker struct {
	client, color, shape string
}

// clientMarkers returns the marks. Their colours can be distinguished on white and on black.
func clientMarkers() []marker {
	return []marker{
		{client.FloorName, "#8b949e", "ring"},
		{"franz-go", "#0a84d6", "circle"},
		{"java", "#e07b00", "square"},
		{"kafka-go", "#2ea043", "triangle"},
		{"sarama", "#c2439f", "diamond"},
		{"librdkafka", "#d1434b", "cross"},
	}
}

const ourColor = "#7c5cff"

// chart draws the CPU time ratios of a Report.
type chart struct {
	out       strings.Builder
	summaries []compare.Summary
	ours      string
	rows      []workload.Workload
	low, high float64 // the ends of the axis, powers of two
}

// WriteChart writes the chart as SVG. For each workload that is compared by CPU time, it shows the CPU time of every
// client as a multiple of ours. The background is transparent, and the text follows the reader's colour scheme.
func (r Report) WriteChart(out io.Writer) error {
	c := chart{summaries: compare.Summarize(r.Results), ours: r.Candidates[0].Name, low: 0.5, high: 2}
	for _, w := range r.Workloads {
		if _, ran := compare.FindSummary(c.summaries, c.ours, w.ID); ran && w.RankedByCPU() {
			c.rows = append(c.rows, w)
		}
	}
	c.fitAxis()
	c.draw(r.Quick)
	_, err := io.WriteString(out, c.out.String())
	return err
}

// fitAxis makes the axis long enough for all ratios.
func (c *chart) fitAxis() {
	for _, w := range c.rows {
		for _, m := range clientMarkers() {
			if ratio, ok := c.ratio(m.client, w); ok {
				c.low = min(c.low, math.Exp2(math.Floor(math.Log2(ratio))))
				c.high = max(c.high, math.Exp2(math.Ceil(math.Log2(ratio))))
			}
		}
	}
}

// ratio returns a client's CPU time as a multiple of ours.
func (c *chart) ratio(name string, w workload.Workload) (ratio float64, ok bool) {
	own, _ := compare.FindSummary(c.summaries, c.ours, w.ID)
	other, ran := compare.FindSummary(c.summaries, name, w.ID)
	if !ran || own.CPUNanosMin <= 0 || other.CPUNanosMin <= 0 {
		return 0, false
	}
	return other.CPUNanosMin / own.CPUNanosMin, true
}

func (c *chart) xForRatio(ratio float64) float64 {
	const width = chartWidth - chartLeft - chartRight
	return chartLeft + width*math.Log2(ratio/c.low)/math.Log2(c.high/c.low)
}

func (c *chart) printf(format string, args ...any) { fmt.Fprintf(&c.out, format+"\n", args...) }

func (c *chart) draw(quick bool) {
	bottom := chartTop + chartRow*len(c.rows)
	c.printf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" role="img">`,
		chartWidth, bottom+chartBottom, chartWidth, bottom+chartBottom)
	c.printf(`<title>CPU time per record, as a multiple of %s's</title>`, c.ours)
	c.printf(`<style>text{font:13px system-ui,-apple-system,"Segoe UI",sans-serif;fill:#57606a}.name{fill:#1f2328}.head{font-size:16px;font-weight:600;fill:#1f2328}` +
		`.grid{stroke:#8b949e;stroke-opacity:.35}.ours{stroke:` + ourColor + `;stroke-width:3}` +
		`@media(prefers-color-scheme:dark){text{fill:#9198a1}.name,.head{fill:#f0f6fc}}</style>`)
	subtitle := "further to the left is better"
	if quick {
		subtitle += " (a quick look)"
	}
	c.printf(`<text class="head" x="12" y="26">CPU time per record, as a multiple of %s's</text>`, c.ours)
	c.printf(`<text x="12" y="46">%s</text>`, subtitle)
	c.drawLegend()
	for at := c.low; at <= c.high; at *= 2 {
		c.printf(`<line class="grid" x1="%.1f" x2="%.1f" y1="%d" y2="%d"/>`, c.xForRatio(at), c.xForRatio(at), chartTop-6, bottom)
		c.printf(`<text x="%.1f" y="%d" text-anchor="middle">%g×</text>`, c.xForRatio(at), bottom+20, at)
	}
	c.printf(`<line class="ours" x1="%.1f" x2="%.1f" y1="%d" y2="%d"/>`, c.xForRatio(1), c.xForRatio(1), chartTop-6, bottom)
	for i, w := range c.rows {
		c.drawRow(w, float64(chartTop+chartRow*i+chartRow/2))
	}
	c.printf(`</svg>`)
}

// drawLegend draws the names of the clients that ran, with their marks.
func (c *chart) drawLegend() {
	const step, y = 104, 70
	x := 20.0
	c.printf(`<line class="ours" x1="%.1f" x2="%.1f" y1="%d" y2="%d"/>`, x, x, y-8, y+8)
	c.printf(`<text class="name" x="%.1f" y="%d">%s</text>`, x+12, y+5, c.ours)
	for _, m := range clientMarkers() {
		if c.hasResultsFor(m.client) {
			x += step
			c.drawMarker(m, x, y)
			c.printf(`<text class="name" x="%.1f" y="%d">%s</text>`, x+12, y+5, m.client)
		}
	}
}

func (c *chart) hasResultsFor(name string) bool {
	for _, w := range c.rows {
		if _, ok := c.ratio(name, w); ok {
			return true
		}
	}
	return false
}

func (c *chart) drawRow(w workload.Workload, y float64) {
	c.printf(`<text class="name" x="12" y="%.1f">%s</text>`, y+5, escape(w.Title))
	for _, m := range clientMarkers() {
		if ratio, ok := c.ratio(m.client, w); ok {
			c.drawMarker(m, c.xForRatio(ratio), y)
		}
	}
}

// drawMarker draws a mark.
func (c *chart) drawMarker(m marker, x, y float64) {
	const r = markRadius
	switch m.shape {
	case "ring":
		c.printf(`<circle cx="%.1f" cy="%.1f" r="%d" fill="none" stroke="%s" stroke-width="2"/>`, x, y, r-1, m.color)
	case "square":
		c.printf(`<rect x="%.1f" y="%.1f" width="%d" height="%d" fill="%s"/>`, x-r+1, y-r+1, 2*r-2, 2*r-2, m.color)
	case "triangle":
		c.printf(`<path d="M%.1f %.1fl%d %dh%dz" fill="%s"/>`, x, y-r, r, 2*r-1, -2*r, m.color)
	case "diamond":
		c.printf(`<path d="M%.1f %.1fl%d %dl%d %dl%d %dz" fill="%s"/>`, x, y-r, r, r, -r, r, -r, -r, m.color)
	case "cross":
		c.printf(`<path d="M%.1f %.1fl%d %dm0 %dl%d %d" stroke="%s" stroke-width="3"/>`, x-r+1, y-r+1, 2*r-2, 2*r-2, -2*r+2, -2*r+2, 2*r-2, m.color)
	default:
		c.printf(`<circle cx="%.1f" cy="%.1f" r="%d" fill="%s"/>`, x, y, r-1, m.color)
	}
}

func escape(s string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(s)
}
