package prometheus

import "github.com/contrailmq/contrail/alerts/rules"

// Placeholders in the chart's rules, which templates/rules.yaml replaces.
const (
	chartNamespace = "__NAMESPACE__"
	chartService   = "__SERVICE__"
	chartPod       = "__POD__"
	chartConsole   = "__CONSOLE__"
)

// podGroup is the name of the group whose only rule the chart repeats for each pod.
const podGroup = "contrail-pods"

// chartFile returns the rules for the Helm chart's PrometheusRule. Each release installs its own copy, so a copy reads
// only the series of its release, and links only to its console.
func chartFile() ([]byte, error) {
	// The instance is the pod's name, so that an alert continues when the pod loses or changes its address.
	pods := group{Name: podGroup, Rules: []rule{{
		Record: rules.PodUp,
		Expr:   `max(up{job="contrail",pod="` + chartPod + `"}) or vector(0)`,
		Labels: labels{"job": "contrail", "namespace": chartNamespace, "service": chartService, "pod": chartPod, "instance": chartPod},
	}}}
	ownConsole := func(*rules.Rule) (page, runbook string) { return chartConsole, chartConsole }
	groups := []group{pods, recordingGroup(), alertGroup(1, ownConsole)}
	for _, g := range groups {
		for i := range g.Rules {
			g.Rules[i].Expr = rules.Restrict(g.Rules[i].Expr, `namespace="`+chartNamespace+`",service="`+chartService+`"`)
		}
	}
	return encode(fileHeader, file{groups})
}
