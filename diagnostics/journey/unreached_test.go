package journey

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestUnreached(t *testing.T) {
	type scene struct {
		Flows
		messages []trail.Message
		state    verdict.State
		arrival  flows.Arrival
	}
	step := trail.ParseFlowStep
	link := func(from, to string) flows.WatchedLink {
		return flows.WatchedLink{Link: &flows.Link{From: step(from), To: step(to), Group: "billing"}, Pace: followup.Pace{UsualMicros: 10 * second}, Share: 1, Reliable: true}
	}
	addBranch := func(s *scene) {
		s.Links = append(s.Links, link("paid", "refused"))
		for i := range s.Links {
			s.Links[i].Share, s.Links[i].Reliable, s.Links[i].Link.Alternatives = 0.5, false, []trail.FlowStep{s.Links[1-i].Link.To}
		}
	}
	addJoin := func(s *scene) {
		join := link("paid", "shipped")
		join.Link.Predecessors = []trail.FlowStep{step("booked")}
		s.Links = append(s.Links, join)
	}
	for name, c := range map[string]struct {
		change func(*scene)
		want   string
	}{
		"a lost key":               {func(*scene) {}, "booked:missed"},
		"one that has arrived":     {func(s *scene) { s.messages = append(s.messages, sent("B", "booked", 2*second)) }, ""},
		"in another field":         {func(s *scene) { s.arrival = flows.Arrived }, ""},
		"a gap":                    {func(s *scene) { s.arrival = flows.MayBeUnseen }, "booked:unknown"},
		"a dead letter":            {func(s *scene) { s.state = verdict.Dead }, "booked:unconsumed"},
		"a filter":                 {func(s *scene) { s.state = verdict.FilteredOut }, ""},
		"a group of another team":  {func(s *scene) { s.Links[0].Link.Group = "hidden" }, "booked:unknown"},
		"a pool that is behind":    {func(s *scene) { s.Links[0].LateFromMicros = 1 }, "booked:underway"},
		"not overdue when checked": {func(s *scene) { s.CheckedMicros = 5 * second }, "booked:underway"},
		"an idle cluster":          {func(s *scene) { s.CheckedMicros, s.NowMicros = 5*second, 600*second }, "booked:missed"},
		"a usual share":            {func(s *scene) { s.Links[0].Share, s.Links[0].Reliable = 0.2, false }, "booked:optional"},
		"neither branch":           {addBranch, "booked:missed"},
		"the other branch":         {func(s *scene) { addBranch(s); s.messages = append(s.messages, sent("B", "refused", 2*second)) }, ""},
		"a join":                   {addJoin, "booked:missed"},
		"a join of two sources":    {func(s *scene) { addJoin(s); s.Links = s.Links[1:] }, "shipped:blocked"},
		"a join of which one input is optional": {func(s *scene) {
			optional := link("paid", "booked")
			optional.Share, optional.Reliable = 0.8, false
			s.Links = append([]flows.WatchedLink{optional}, s.Links...)
		}, "booked:missed"},
		"a scheduled follow-up": {func(s *scene) {
			m := sent("B", "SCHEDULE_TOPIC_XXXX", 2*second)
			m.Timing, m.RealTopic = trail.TimingParked, "booked"
			s.messages = append(s.messages, m)
		}, ""},
	} {
		s := scene{Flows: Flows{Links: []flows.WatchedLink{link("paid", "booked")}, CheckedMicros: 50 * second, NowMicros: 60 * second},
			messages: []trail.Message{sent("A", "paid", second)}, state: verdict.Consumed, arrival: flows.NotArrived}
		s.ArrivalOf = func(*flows.Link, *trail.Message) flows.Arrival { return s.arrival }
		c.change(&s)
		j := Of(s.messages, nil)
		j.Stops[0].Judged, j.Stops[0].Verdicts = true, []verdict.Verdict{{Group: "billing", State: s.state}}
		var got []string
		for _, u := range Unreached(j.Stops, &s.Flows) {
			got = append(got, fmt.Sprint(u.Step, ":", u.State))
			if !strings.Contains(u.Text, u.Step.Topic) || (u.Next != "") != (u.State == StepMissed || name == "not overdue when checked") {
				t.Errorf("%s: got %+v", name, u)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
