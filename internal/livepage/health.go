package livepage

import (
	"context"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

const (
	// checkPatience is how long a sample waits for a check of the health, which may itself wait for a broker.
	checkPatience = 100 * time.Millisecond
	// namesMax limits troubleGroup.Names.
	namesMax = 20
)

// pageHealth is a health.Report, with troubles that are alike in one group.
type pageHealth struct {
	health.Summary
	Troubles []troubleGroup `json:"troubles"`
}

// troubleGroup has the troubles of one kind and cause. Since is that of the oldest, and Error that of the first.
type troubleGroup struct {
	Kind  health.Kind  `json:"kind"`
	Count int          `json:"count"`
	Names []string     `json:"names"` // of the first topics, files or brokers
	Since time.Time    `json:"since"`
	Cause health.Cause `json:"cause,omitempty"`
	Error string       `json:"error"`
}

func newPageHealth(report health.Report) pageHealth {
	h := pageHealth{Summary: report.Summary, Troubles: []troubleGroup{}}
	for _, t := range report.Troubles {
		at := slices.IndexFunc(h.Troubles, func(g troubleGroup) bool { return g.Kind == t.Kind && g.Cause == t.Cause })
		if at < 0 {
			at = len(h.Troubles)
			h.Troubles = append(h.Troubles, troubleGroup{Kind: t.Kind, Names: []string{}, Since: t.Since, Cause: t.Cause, Error: t.Error})
		}
		h.Troubles[at].add(t)
	}
	return h
}

func (g *troubleGroup) add(t health.Trouble) {
	g.Count++
	if t.Name() != "" && len(g.Names) < namesMax {
		g.Names = append(g.Names, t.Name())
	}
	if t.Since.Before(g.Since) {
		g.Since = t.Since
	}
}

// has reports whether there is a trouble of a kind.
func (h *pageHealth) has(kind health.Kind) bool {
	return slices.ContainsFunc(h.Troubles, func(g troubleGroup) bool { return g.Kind == kind })
}

// ownHealth follows the troubles of a producer that no service watches, for as long as the page has viewers.
type ownHealth struct {
	monitor health.Monitor
	began   time.Time     // of the last check
	checked chan struct{} // closed when that has ended
}

func newOwnHealth(p *omnibus.Producer, rewrite func(string) string) *ownHealth {
	o := new(ownHealth)
	o.monitor.State = func() health.State { return health.State{Producer: p} }
	o.monitor.Rewrite = rewrite
	o.monitor.JoinsLate = true
	o.startCheck()
	return o
}

// report returns the current report, after a new check if one is due.
func (o *ownHealth) report() health.Report {
	select {
	case <-o.checked:
		if time.Since(o.began) >= health.CheckInterval {
			o.startCheck()
			o.awaitCheck()
		}
	default:
	}
	return o.monitor.Report()
}

func (o *ownHealth) startCheck() {
	checked := make(chan struct{})
	o.checked = checked
	o.began = time.Now()
	go func() {
		defer close(checked)
		o.monitor.Check(context.Background())
	}()
}

func (o *ownHealth) awaitCheck() {
	select {
	case <-o.checked:
	case <-time.After(checkPatience):
	}
}
