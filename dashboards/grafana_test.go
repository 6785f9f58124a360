package dashboards

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// The SDK's types and their validation are generated from Grafana's published schemas. The other expectations
// come from Grafana's source, whose functions are named below.
func TestGrafanaAcceptsDashboards(t *testing.T) {
	plugins.RegisterDefaultPlugins()
	for _, b := range All() {
		text, err := b.JSON()
		if err != nil {
			t.Fatal(err)
		}
		//lint:ignore SA1019 Grafana 10 and 11 do not support the newer schema
		var d dashboard.Dashboard
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatalf("%s: %v", b.File, err)
		}
		if err := d.Validate(); err != nil {
			t.Errorf("%s: %v", b.File, err)
		}
		// The schema requires an orientation for a stat panel, which the SDK leaves empty and does not check.
		if strings.Contains(string(text), `"orientation": ""`) {
			t.Errorf("%s has a panel without an orientation", b.File)
		}
		// DashboardControlsButton moves links and annotations with this placement into a menu.
		if strings.Contains(string(text), "inControlsMenu") {
			t.Errorf("%s hides a control in the overflow menu", b.File)
		}
		// renderLegendFormat prints the name of a missing label, so these texts may use only labels that every alert has.
		a := d.Annotations.List[0]
		for _, label := range regexp.MustCompile(`\{\{(\w+)\}\}`).FindAllStringSubmatch(*a.TitleFormat+*a.TextFormat, -1) {
			if !slices.Contains([]string{"alertname", "alarm", "severity"}, label[1]) {
				t.Errorf("%s: not every alert has the label %s", b.File, label[1])
			}
		}
		for _, label := range []string{"consumer_group", "topic", "node_id", "instance", "broker_group", "service"} {
			if !slices.Contains(strings.Split(*a.TagKeys, ","), label) {
				t.Errorf("%s: annotations do not show %s", b.File, label)
			}
		}
		defined := []string{"__rate_interval", "__field", "__all"} // by Grafana
		for _, v := range d.Templating.List {
			defined = append(defined, v.Name)
		}
		for _, used := range regexp.MustCompile(`\$\{?([a-z_]+)`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(defined, used[1]) {
				t.Errorf("%s uses the undefined variable %s", b.File, used[1])
			}
		}
	}
}
