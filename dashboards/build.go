package dashboards

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"

	"github.com/contrailmq/contrail/alerts/rules"
)

// Panel sizes, in units of Grafana's 24-column grid.
const (
	gridWidth    = 24
	graphWidth   = 12
	graphHeight  = 8
	numberHeight = 4
	tag          = "contrail"
)

var source = common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}

// JSON returns the dashboard in Grafana's JSON format.
func (b *Board) JSON() ([]byte, error) {
	//lint:ignore SA1019 Grafana 10 and 11 do not support the newer schema
	d := dashboard.NewDashboardBuilder(b.Title).Uid(b.UID).Description(b.About).Tags([]string{tag}).Readonly().
		Time("now-3h", "now").Refresh("30s").Timezone("browser").Tooltip(dashboard.DashboardCursorSyncCrosshair).
		WithVariable(dashboard.NewDatasourceVariableBuilder("datasource").Label("Data source").Type("prometheus")).
		Link(visibleLink{dashboard.NewDashboardLinkBuilder("Contrail").Type(dashboard.DashboardLinkTypeDashboards).
			Tags([]string{tag}).IncludeVars(true).KeepTime(true)}).
		Link(consoleLink("Console", "/")).
		Link(consoleLink("Runbook", rules.RunbookPath)).
		Annotation(alertAnnotation{})
	for _, v := range b.Vars {
		d.WithVariable(v.variable())
	}
	d.WithVariable(consoleVariable())
	id := uint32(0)
	for _, r := range b.Rows {
		id++
		d.WithRow(dashboard.NewRowBuilder(r.Title).Id(id))
		for i := range r.Panels {
			id++
			d.WithPanel(r.Panels[i].panel(id, r.numberWidth()))
		}
	}
	built, err := d.Build()
	if err != nil {
		return nil, fmt.Errorf("dashboard %s: %w", b.UID, err)
	}
	out, err := json.MarshalIndent(built, "", "  ")
	return append(out, '\n'), err
}

// numberWidth returns the width of each of the row's stat panels, which share the grid's width evenly.
func (r *Row) numberWidth() uint32 {
	n := uint32(0)
	for _, p := range r.Panels {
		if p.Number {
			n++
		}
	}
	return gridWidth / max(n, 1)
}

func variableQuery(query string) dashboard.StringOrMap {
	return dashboard.StringOrMap{String: &query}
}

// variable builds a multi-value variable that defaults to All.
func (v *Var) variable() cog.Builder[dashboard.VariableModel] {
	all := dashboard.VariableOption{Selected: new(true),
		Text:  dashboard.StringOrArrayOfString{ArrayOfString: []string{"All"}},
		Value: dashboard.StringOrArrayOfString{ArrayOfString: []string{"$__all"}}}
	return dashboard.NewQueryVariableBuilder(v.Name).Label(v.Title).Datasource(source).
		Query(variableQuery("label_values(" + v.Series + ", " + v.Label + ")")).Refresh(dashboard.VariableRefreshOnTimeRangeChanged).
		Sort(dashboard.VariableSortAlphabeticalAsc).Multi(true).IncludeAll(true).AllValue(".*").Current(all)
}

func (p *Panel) panel(id, numberWidth uint32) cog.Builder[dashboard.Panel] {
	if p.Number {
		return p.number(id, numberWidth)
	}
	b := timeseries.NewPanelBuilder().Id(id).Title(p.Title).Description(p.About).Datasource(source).Unit(p.Unit).Min(0).
		Span(graphWidth).Height(graphHeight).
		FillOpacity(8).ShowPoints(common.VisibilityModeNever).Legend(
		common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).Placement(
			common.LegendPlacementBottom)).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(
			common.SortOrderDescending))
	if p.Bad > 0 {
		b.Thresholds(p.thresholds()).ThresholdsStyle(
			common.NewGraphThresholdsStyleConfigBuilder().Mode(common.GraphThresholdsStyleModeDashed))
	}
	if p.Page != "" {
		b.DataLinks([]cog.Builder[dashboard.DashboardLink]{consoleLink("Open in "+consoleURL, p.Page)})
	}
	for i, q := range p.Queries {
		b.WithTarget(query(i, q).Range())
	}
	return b
}

func (p *Panel) number(id, width uint32) cog.Builder[dashboard.Panel] {
	b := stat.NewPanelBuilder().Id(id).Title(p.Title).Description(p.About).Datasource(source).Unit(p.Unit).Span(width).
		Height(numberHeight).Orientation(common.VizOrientationAuto).
		ColorMode(common.BigValueColorModeValue).GraphMode(common.BigValueGraphModeArea).ReduceOptions(
		common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"}))
	b.Thresholds(p.thresholds())
	for i, q := range p.Queries {
		b.WithTarget(query(i, q).Range())
	}
	return b
}

func (p *Panel) thresholds() cog.Builder[dashboard.ThresholdsConfig] {
	steps := []dashboard.Threshold{{Color: "green"}}
	if p.Bad > 0 {
		steps = append(steps, dashboard.Threshold{Value: &p.Bad, Color: "red"})
	}
	return dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(steps)
}

func query(i int, q Query) *prometheus.DataqueryBuilder {
	legend := q.Legend
	if legend != "" {
		legend += " {{namespace}} {{service}}" // in a legend, a label that does not exist is empty
	}
	return prometheus.NewDataqueryBuilder().RefId(string(rune('A' + i))).Datasource(source).Expr(q.PromQL()).LegendFormat(legend)
}

// alertAnnotation builds the annotation that marks firing alerts on all graphs.
type alertAnnotation struct{}

// Build lists an alert's subject as tags, because in a title or text Grafana prints the name of a label that the alert lacks.
func (alertAnnotation) Build() (dashboard.AnnotationQuery, error) {
	a, err := dashboard.NewAnnotationQueryBuilder().Name("Alerts").Datasource(source).Enable(true).IconColor("red").Step("60s").
		Expr(Query{Expr: firingAlerts}.PromQL()).TitleFormat("{{alertname}}").TextFormat("{{severity}}").
		TagKeys(strings.Join(subjectLabels(), ",")).Build()
	a.Placement = nil // see visibleLink
	return a, err
}

// subjectLabels returns the labels that identify the subject of any alert.
func subjectLabels() []string {
	labels := []string{"namespace", "service", "cluster"}
	for _, r := range rules.All() {
		labels = append(labels, r.Where...)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}
