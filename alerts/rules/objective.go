package rules

import "strconv"

// Objective is the service level objective: the fraction of sends that should succeed over 30 days.
const Objective = 0.999

// Windows lists the windows over which the ratio of failed sends is recorded.
var Windows = []string{"5m", "30m", "1h", "2h", "6h", "1d", "3d"}

const (
	allSends = `request_code=~"send_.*"`
	// serverErrors matches the remoting and gRPC response codes that mean the broker failed or is
	// overloaded.
	serverErrors = `response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|` +
		`too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"`
)

// Recording is a Prometheus recording rule.
type Recording struct {
	Record, Expr string
}

// SlowRatio is the name of the recorded fraction of sends that take longer than 100 ms.
const SlowRatio = "cluster:contrail_sends_slow:ratio_rate5m"

// ErrorRatio returns the name of the recorded fraction of sends that failed in a window.
func ErrorRatio(window string) string { return "cluster:contrail_send_errors:ratio_rate" + window }

// burns returns an expression that matches if the error budget is being spent at more than the
// given multiple of the sustainable rate, in both a long and a short window.
func burns(long, short string, times float64) string {
	limit := strconv.FormatFloat(times, 'g', -1, 64) + " * 0.001"
	return "(" + ErrorRatio(long) + " > " + limit + " and " + ErrorRatio(short) + " > " + limit + ")"
}

// Recordings returns the recording rules that the alert rules use.
func Recordings() []Recording {
	out := make([]Recording, 0, len(Windows)+1)
	for _, w := range Windows {
		all := `sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{` + allSends + `}[` + w + `]))`
		failed := `sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{` + allSends + `,` + serverErrors + `}[` +
			w + `]))`
		out = append(out, Recording{ErrorRatio(w), PerRelease("(\n  " + failed + "\n  or 0 * " + all + "\n)\n/ (" + all + " > 0)")})
	}
	// Depending on its version, Prometheus stores the bucket bound as 100 or 100.0.
	return append(out, Recording{SlowRatio, PerRelease(`1 - sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_bucket{` + allSends + `,le=~"100(\\.0)?"}[5m]))
  / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{` + allSends + `}[5m])) > 0)`)})
}
