package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

var summaries = map[string]string{
	inspect.Healthy:  "The cluster is healthy.",
	inspect.Unknown:  "The cluster's health is partly unknown.",
	inspect.Warning:  "The cluster needs attention.",
	inspect.Critical: "The cluster needs attention now.",
}

// summary prints the cluster's state and its problems, each with the next step.
func (v *View) summary(w io.Writer) {
	fmt.Fprintln(w, summaries[v.Health.State])
	for _, p := range v.Health.Problems {
		fmt.Fprintf(w, "  - %s: %s\n    %s\n", cmp.Or(p.AlertSeverity, p.Severity), oneLine(p.Text), p.Next)
	}
	v.stopSafety(w)
	fmt.Fprintln(w)
}

// stopSafety prints which nodes of a cluster can stop now. Nodes with the same obstacle share a line.
func (v *View) stopSafety(w io.Writer) {
	if len(v.Health.Nodes) < 2 {
		return
	}
	var safe, obstacles []string
	blocked := map[string][]string{}
	for _, n := range v.Health.Nodes {
		switch {
		case n.Stop == nil:
		case n.Stop.Safe:
			safe = append(safe, n.Name)
		default:
			why := n.Stop.Text + " " + n.Stop.Next
			if blocked[why] == nil {
				obstacles = append(obstacles, why)
			}
			blocked[why] = append(blocked[why], n.Name)
		}
	}
	for _, why := range obstacles {
		fmt.Fprintf(w, "Do not stop %s now: %s\n", strings.Join(blocked[why], " or "), why)
	}
	if len(safe) > 0 {
		fmt.Fprintf(w, "It is safe to stop one node: %s.\n", strings.Join(safe, " or "))
	}
}

// stopping reports whether a node has been told to stop, and still runs.
func (v *View) stopping(id uint64) bool {
	return v.Health != nil && slices.ContainsFunc(v.Health.Nodes, func(n inspect.NodeHealth) bool {
		return n.ID == id && n.Status != nil && n.Status.StoppingSince != 0
	})
}

// unfit returns why a node cannot work, or "".
func (v *View) unfit(id uint64) string {
	if v.Health == nil {
		return ""
	}
	for _, n := range v.Health.Nodes {
		switch {
		case n.ID != id || n.Status == nil:
		case n.Status.Stopped != "": // earlier releases report only this
			return inspect.UnfitLogFailed
		default:
			return n.Status.Unfit
		}
	}
	return ""
}

// oneLine keeps an error message from breaking a table.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// details prints the disks, the trail, the certificates, the retention and the last backup. A question mark indicates
// a value that a node did not report.
func (v *View) details(w io.Writer) {
	fmt.Fprintln(w, "\nNODE\tDISK USED\tFREE\tLOG\tTRAIL")
	for _, n := range v.Health.Nodes {
		s := n.Status
		if s == nil {
			fmt.Fprintf(w, "%s\t?\t?\t?\t?\n", n.Name)
			continue
		}
		used, free := "?", "?"
		if s.DiskTotal > 0 {
			used, free = fmt.Sprintf("%.0f%%", 100-100*float64(s.DiskFree)/float64(s.DiskTotal)), format.Bytes(s.DiskFree)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", n.Name, used, free, format.Bytes(s.LogBytes), trailState(s.Trail))
	}
	v.certificates(w)
	fmt.Fprintln(w)
	v.retention(w)
	last := "none reported"
	if at := v.Health.Backups.Succeeded; at > 0 {
		last = dateTime(at)
	}
	fmt.Fprintln(w, "\nlast successful backup:", last)
}

func dateTime(millis int64) string { return time.UnixMilli(millis).Format(time.DateTime) }

func trailState(t *inspect.NodeTrail) string {
	switch {
	case t == nil:
		return "off"
	case !t.Up:
		return "down"
	}
	state := "up, lag " + (time.Duration(t.LagMicros) * time.Microsecond).Round(time.Second).String()
	if t.Replica != "" {
		state += ", replica " + t.Replica
	}
	if t.NotRecorded > 0 {
		state += ", " + format.Plural(t.NotRecorded, "row") + " lost"
	}
	return state
}

func (v *View) certificates(w io.Writer) {
	header := "\nNODE\tCERTIFICATE\tEXPIRES\tSUBJECT\n"
	for _, n := range v.Health.Nodes {
		if n.Status == nil {
			fmt.Fprintf(w, "%s%s\t?\t?\t?\n", header, n.Name)
			header = ""
			continue
		}
		for _, c := range n.Status.Certificates {
			expires, subject := dateTime(c.ExpiresAt), oneLine(c.Subject)
			if c.Generated {
				expires, subject = "-", "generated at startup"
			}
			fmt.Fprintf(w, "%s%s\t%s\t%s\t%s\n", header, n.Name, c.Use, expires, subject)
			header = ""
		}
	}
}

// WriteRetention prints the retention limits on each node, and who set them. v.Health must not be nil.
func (v *View) WriteRetention(out io.Writer) error {
	w := newTable(out)
	v.retention(w)
	return w.Flush()
}

func (v *View) retention(w io.Writer) {
	fmt.Fprintln(w, "NODE\tKEEP FOR\tKEEP BYTES\tKEEP DEAD LETTERS FOR")
	for _, n := range v.Health.Nodes {
		if n.Status == nil {
			fmt.Fprintf(w, "%s\t?\t?\t?\n", n.Name)
			continue
		}
		limits, file := Limits(n.Status.Retention.Effective), Limits(n.Status.Retention.Configured)
		for i := range limits {
			if limits[i] != file[i] {
				limits[i] += " (file: " + file[i] + ")"
			}
		}
		fmt.Fprintf(w, "%s\t%s\n", n.Name, strings.Join(limits[:], "\t"))
	}
	switch s := v.Health.Retention; {
	case s.Override != inspect.RetentionOverride{}:
		fmt.Fprintf(w, "retention was set for the cluster by %s at %s\n", s.ChangedBy, dateTime(s.ChangedAt))
	case s.Version > 0:
		fmt.Fprintf(w, "retention was returned to the configuration files by %s at %s\n", s.ChangedBy, dateTime(s.ChangedAt))
	default:
		fmt.Fprintln(w, "retention comes from the configuration files")
	}
}

// Limits formats the retention time, the size limit and the retention time of dead letters.
func Limits(l inspect.RetentionLimits) [3]string {
	duration := func(millis int64) string { return catalog.Locale{}.Duration(time.Duration(millis) * time.Millisecond) }
	size := "no limit"
	if l.KeepBytes > 0 {
		size = format.Bytes(l.KeepBytes)
	}
	return [3]string{duration(l.KeepFor), size, duration(max(l.KeepLetters, l.KeepFor))}
}
