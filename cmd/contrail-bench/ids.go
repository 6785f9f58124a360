package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// idsRun holds the flags of the ids command.
type idsRun struct {
	contrail, before string
	runs, millions   int
	warm, duration   time.Duration
}

func idsCommand() *cobra.Command {
	var s idsRun
	c := &cobra.Command{
		Use: "ids --before OTHER", Short: "Measure the cost of indexing business IDs, compared with message keys in another build",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if s.before == "" || s.runs < 0 || s.millions < 0 || s.warm <= 0 || s.duration <= 0 {
				return errors.New("--before is required, --runs and --millions must not be negative, and --warm and --duration must be positive")
			}
			ctx, stop := interruptible(cmd)
			defer stop()
			if err := s.compareSends(ctx, cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
				return err
			}
			return s.compareLookups(ctx, cmd.OutOrStdout())
		},
	}
	f := c.Flags()
	f.StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	f.StringVar(&s.before, "before", "", "path of the build to compare with")
	f.IntVar(&s.runs, "runs", 3, "how often to measure each kind of send; 0 skips the sends")
	f.DurationVar(&s.warm, "warm", 3*time.Second, "how long to send before each run")
	f.DurationVar(&s.duration, "duration", 10*time.Second, "how long to send in each run")
	f.IntVar(&s.millions, "millions", 20, "millions of messages among which one is looked up; 0 skips the lookups")
	return c
}

// idsInOrder is the number of business IDs in orderBody.
const idsInOrder = 3

// orderBody returns a JSON body of about size bytes. None of its IDs repeats in another message, which is the costliest case.
func orderBody(size int) []byte {
	body := `{"orderSn":"order-` + keyMark + `","paymentId":"pay-` + keyMark + `","userId":"user-` + keyMark + `","amount":129900,"lines":[`
	const line, end = `{"title":"Stainless steel kettle, 1.7 l","price":4999,"quantity":2},`, `{}]}`
	for len(body)+len(line)+len(end) <= size {
		body += line
	}
	return []byte(body + end)
}

// indexOff is the setting that turns the index of business IDs off.
const indexOff = "trail: {businessIds: false}\n"

// An idsCase is one row of the table of sends.
type idsCase struct {
	name, program, settings string
	content
	baseline int // the index of the case to compare with
}

// compareSends measures the CPU time per message of one node at full load.
func (s *idsRun) compareSends(ctx context.Context, out, progress io.Writer) error {
	if s.runs == 0 {
		return nil
	}
	order, text := orderBody(tableBodyBytes), bodyOf(tableBodyBytes)
	cases := []idsCase{
		{name: "JSON with a key, before", program: s.before, content: content{order, true}},
		{name: "JSON with three IDs and no key", program: s.contrail, content: content{order, false}},
		{name: "JSON with a key, index off", program: s.contrail, content: content{order, true}, settings: indexOff},
		{name: "Text with a key, before", program: s.before, content: content{text, true}, baseline: 3},
		{name: "Text with a key", program: s.contrail, content: content{text, true}, baseline: 3},
	}
	rows := make([]tableRow, len(cases))
	for i := range s.runs * len(cases) {
		c := &cases[i%len(cases)]
		fmt.Fprintf(progress, "measuring %s (%d of %d)\n", c.name, i+1, s.runs*len(cases))
		m, err := s.measureSends(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		rows[i%len(cases)].record(m)
	}
	fmt.Fprint(out, "\n| Messages of 1 KB at full load | CPU per message (µs) | Trail engine's part | Ratio | All runs |\n|---|--:|--:|--:|---|\n")
	for i, c := range cases {
		row, baseline := &rows[i], &rows[c.baseline]
		var costs []float64
		for _, m := range row.runs {
			costs = append(costs, m.perMessage(m.cpu))
		}
		fmt.Fprintf(out, "| %s | %.1f | %.1f | %.2f | %.1f |\n", c.name, row.perMessage(row.cpu), row.perMessage(row.engineCPU),
			row.perMessage(row.cpu)/baseline.perMessage(baseline.cpu), costs)
	}
	return nil
}

func (s *idsRun) measureSends(ctx context.Context, c *idsCase) (measurement, error) {
	d, err := deployContrail(c.program, 1, c.settings, viaRemoting, false)
	if err != nil {
		return measurement{}, err
	}
	defer d.close()
	d.driver = contentDriver{d.driver.(remotingDriver), c.content}
	return d.measure(ctx, fmt.Sprint("bench_", os.Getpid()), workload{protocol: viaRemoting, batch: 1}, warmUp{period: s.warm}, s.duration, 0)
}

// A contentDriver sends other messages than the usual ones.
type contentDriver struct {
	remotingDriver
	content content
}

func (d contentDriver) produce(topic string, i int, w workload, stop chan struct{}, r *result) error {
	return d.produceFrom(newTemplate(topic, i, d.content, w.batch), i, w, stop, r)
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2]
}
