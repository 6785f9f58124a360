package applications

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	reportPeriod   = 15 * time.Minute
	sampledReports = 20 // messages of each group
	sampledGroups  = 3
)

// A Service is what a process has reported about itself over OTLP.
type Service struct {
	Name    string `json:"name"`    // its service.name
	Version string `json:"version"` // its service.version
}

// Services returns what the consumers of some groups have recently reported about themselves, by client ID. It reads a sample, so
// a consumer that has handled few messages may be missing.
func Services(ctx context.Context, t trail.Handlers, groups []string, now time.Time) (map[string]Service, error) {
	if len(groups) == 0 || !t.HasReports(ctx) {
		return nil, nil
	}
	var ids []string
	for _, g := range groups[:min(len(groups), sampledGroups)] {
		found, err := t.Reported(ctx, trail.AttemptQuery{Group: g, FromMicros: now.Add(-reportPeriod).UnixMicro(), ToMicros: now.UnixMicro(),
			Limit: sampledReports})
		if err != nil {
			return nil, err
		}
		ids = union(ids, found)
	}
	if len(ids) == 0 {
		return nil, nil
	}
	attempts, err := t.Attempts(ctx, ids)
	services := map[string]Service{}
	for _, id := range ids {
		for _, a := range attempts[id] {
			// unknown_service is the default of OpenTelemetry's SDKs.
			if a.Client != "" && a.Service != "" && !strings.HasPrefix(a.Service, "unknown_service") {
				services[a.Client] = Service{a.Service, a.Version}
			}
		}
	}
	return services, err
}

// serviceOf returns the one service.name that the instances report, or "" if they report none or several.
func serviceOf(instances []Instance, services map[string]Service) string {
	names := map[string]bool{}
	for _, in := range instances {
		for _, id := range in.Clients {
			if s, ok := services[id]; ok {
				names[s.Name] = true
			}
		}
	}
	if len(names) != 1 {
		return ""
	}
	name := slices.Collect(maps.Keys(names))[0]
	if valid := (&Declaration{Name: name, Groups: []string{"any"}}).Check() == nil; !valid {
		return ""
	}
	return name
}
