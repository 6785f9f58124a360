package call

import (
	"net/http"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// LocaleOf returns the locale that a request selects with api.LanguageHeader, api.ZoneHeader and api.TodayHeader.
// Accept-Language is ignored, because HTTP libraries set it automatically and existing scripts
// expect English.
func LocaleOf(h http.Header) (catalog.Locale, error) {
	l, err := catalog.ParseLanguage(h.Get(api.LanguageHeader))
	if err != nil {
		return l, problem.BadParam(api.LanguageHeader, h.Get(api.LanguageHeader), "en or zh")
	}
	if offset := h.Get(api.ZoneHeader); offset != "" {
		t, err := time.Parse("Z07:00", offset)
		if err != nil {
			return l, problem.BadParam(api.ZoneHeader, offset, "an offset from UTC, such as +08:00")
		}
		_, seconds := t.Zone()
		l.Zone = time.FixedZone(offset, seconds)
	}
	if l.Today = h.Get(api.TodayHeader); l.Today != "" {
		if _, err := time.Parse(time.DateOnly, l.Today); err != nil {
			return l, problem.BadParam(api.TodayHeader, l.Today, "a date, such as 2027-01-03")
		}
	}
	return l, nil
}

const clusterText = catalog.Section("cluster")

// localize renders the text fields of part, a pointer to one struct in a response, in the locale l. Besides
// implementations of catalog.Localizer, it handles the types whose packages cannot import the catalog.
func localize(part any, l catalog.Locale) {
	switch v := part.(type) {
	case catalog.Localizer:
		v.Localize(l)
	case *trail.Event:
		v.Text = changes.EventText(l, v)
	case *inspect.ClusterProblem:
		v.Text, v.Next = clusterText.Text(l, v.Code, v.Values), clusterText.Text(l, v.Code+".next", v.Values)
	case *inspect.Obstacle:
		v.Text, v.Next = clusterText.Text(l, v.Code, v.Values), clusterText.Text(l, v.Code+".next", v.Values)
	case *inspect.MigrationNote:
		v.Text = api.MigrationTexts.Text(l, v.Code, v.Values)
	case *inspect.ChangeProgress:
		if changes.Events.Has(v.Code) {
			v.Text = changes.Events.Text(l, v.Code, v.Values)
		}
	}
}
