package server

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

const (
	minute       = int64(time.Minute / time.Microsecond)
	onsetPoints  = 120             // of the first look
	onsetContext = time.Hour       // at least: of a shorter range nobody could say what is usual
	closePoints  = 2               // points of the look before, on each side, that are looked at closely
	closeStep    = 5 * time.Second // consumers commit every five
	closeMax     = 20_000_000      // messages that are counted one by one
	youngFor     = 20 * time.Minute
	leadPoints   = 4 // before the range, so that what begins with it has a moment
)

// onsets finds since when the series of a page are not as they were: first by minutes or more, then, around the
// moment, by seconds.
type onsets struct {
	reader         trail.Changes // nil: the trail cannot tell
	about          scope
	from, to, step int64           // whole steps
	until          int64           // what is later is not counted yet
	read           map[int64]flows // by first point and step, of close looks
	live           bool            // the series end now
	resets         []changes.Change
}

// flows are counts and durations by series.
type flows map[string]changes.Points

func newOnsets(s *Server, a scope, from, to int64) *onsets {
	l := &onsets{about: a, read: map[int64]flows{}}
	l.reader, _ = s.o.Trail.(trail.Changes)
	l.live = time.Now().UnixMicro()-to < minute
	if shipped := s.o.Trail.Status().ShippedToMicros; shipped > 0 {
		to = min(to, shipped) // else it would look as if the messages ended
	}
	from = min(from, to-onsetContext.Microseconds())
	l.step = max(1, (to-from)/minute/onsetPoints) * minute
	l.from, l.to, l.until = from-from%l.step-leadPoints*l.step, to-to%l.step, to
	return l
}

func (l *onsets) find(ctx context.Context, all []changes.Change) ([]api.SeriesOnset, error) {
	if l.reader == nil {
		return nil, nil
	}
	for i := range all {
		if all[i].Kind == trail.AboutReset && all[i].Group == l.about.group {
			l.resets = append(l.resets, all[i])
		}
	}
	f, err := l.flows(ctx, l.from, l.to, l.step)
	if began := f.began(); err == nil && l.young(f, began) {
		f, err = l.flows(ctx, began-leadPoints*closeStep.Microseconds(), l.until, closeStep.Microseconds())
	}
	if err != nil {
		return nil, err
	}
	var out []api.SeriesOnset
	for _, name := range []string{"store", "deliver", "ack", "backlog", "storeP99", "processP99"} {
		if name == "backlog" && l.about.group == "" {
			continue
		}
		o := l.onsetOf(name, f)
		o, err = l.closer(ctx, name, o, f)
		if err != nil {
			return nil, err
		}
		one := api.SeriesOnset{Series: name, Onset: o}
		if o.Why == changes.Clear {
			one.Beside = changes.Beside(all, o.AtMicros, o.WithinMicros)
		}
		one.Localize(catalog.Locale{})
		out = append(out, one)
	}
	return out, nil
}

// onsetOf is a series' onset, with rates a second.
func (l *onsets) onsetOf(name string, f flows) changes.Onset {
	var o changes.Onset
	switch name {
	case "backlog":
		o, name = l.backlog(f), "ack"
	case "storeP99", "processP99":
		return changes.Duration(f[name])
	default:
		o = changes.Level(f[name])
	}
	if seconds := float64(f[name].StepMicros) / 1e6; seconds > 0 {
		o.Before, o.After = o.Before/seconds, o.After/seconds
	}
	return o
}

// backlog counts messages that a reset skipped, or gave again, as well.
func (l *onsets) backlog(f flows) changes.Onset {
	in, out := f["store"], f["ack"]
	in.Values, out.Values = slices.Clone(in.Values), slices.Clone(out.Values)
	for i := range l.resets {
		c := &l.resets[i]
		r, ok := trail.ResetOf(&trail.Happening{Kind: c.Kind, Detail: c.Detail})
		at := (c.AtMicros - in.FromMicros) / in.StepMicros
		if ok && c.AtMicros >= in.FromMicros && at < int64(len(in.Values)) {
			in.Values[at] += float64(r.Again)
			out.Values[at] += float64(r.Skipped)
		}
	}
	last := float64(changes.Unknown)
	if end := in.FromMicros + int64(len(in.Values))*in.StepMicros; l.live && end > l.until-in.StepMicros {
		last = l.about.lag
	}
	return changes.Backlog(in, out, last)
}

// closer looks around an onset with shorter steps; what is not clear there stays as it was.
func (l *onsets) closer(ctx context.Context, name string, o changes.Onset, f flows) (changes.Onset, error) {
	for o.Why == changes.Clear && o.WithinMicros > closeStep.Microseconds() && name != "processP99" {
		step := minute
		if o.WithinMicros == minute {
			step = closeStep.Microseconds()
		}
		reach := max(closePoints*o.WithinMicros, 4*minute)
		from, to := o.AtMicros-reach, min(o.AtMicros+reach, l.to)
		if step < minute && messagesIn(f["store"], from, to)+messagesIn(f["deliver"], from, to) > closeMax {
			return o, nil
		}
		near, ok := l.read[from+step]
		if !ok {
			var err error
			near, err = l.flows(ctx, from, to, step)
			if err != nil {
				return o, err
			}
			l.read[from+step] = near
		}
		finer := l.onsetOf(name, near)
		if finer.Why != changes.Clear || finer.AtMicros < o.AtMicros-o.WithinMicros ||
			finer.AtMicros > o.AtMicros+o.WithinMicros {
			return o, nil
		}
		o.AtMicros, o.WithinMicros = finer.AtMicros, finer.WithinMicros
	}
	return o, nil
}

// young says that all is so new that minutes would be too few to say what is usual.
func (l *onsets) young(f flows, began int64) bool {
	return began < l.to && l.to-began < youngFor.Microseconds() &&
		messagesIn(f["store"], began, l.to)+messagesIn(f["deliver"], began, l.to) < closeMax
}

// began is when the first message came, or went; the end of all when none did.
func (f flows) began() int64 {
	began := int64(math.MaxInt64)
	for _, name := range []string{"store", "deliver", "ack"} {
		p := f[name]
		if i := slices.IndexFunc(p.Values, func(v float64) bool { return v > 0 }); i >= 0 {
			began = min(began, p.FromMicros+int64(i)*p.StepMicros)
		}
	}
	return began
}

// messagesIn are the messages of a series within a time.
func messagesIn(p changes.Points, from, to int64) (n float64) {
	for i, v := range p.Values {
		if at := p.FromMicros + int64(i)*p.StepMicros; at+p.StepMicros > from && at < to {
			n += v
		}
	}
	return n
}

// flows reads all series; steps without a message count 0.
func (l *onsets) flows(ctx context.Context, from, to, step int64) (flows, error) {
	from, to = from-from%step, to-to%step
	rates, err := l.reader.Flow(ctx, trail.FlowQuery{Topics: l.about.topics, Group: l.about.group, FromMicros: from,
		ToMicros: to, StepMicros: step})
	if err != nil {
		return nil, err
	}
	f, n := flows{}, max(0, (to-from)/step)
	for _, name := range []string{"store", "deliver", "ack", "storeP99", "processP99"} {
		f[name] = changes.Points{FromMicros: from, StepMicros: step, Values: make([]float64, n)}
	}
	for _, r := range rates {
		i := (r.AtMicros - from) / step
		if i < 0 || i >= n {
			continue
		}
		if p, ok := f[r.Step]; ok {
			p.Values[i] += float64(r.Count)
		}
		if p, ok := f[r.Step+"P99"]; ok {
			p.Values[i] = r.P99
		}
	}
	return f, nil
}
