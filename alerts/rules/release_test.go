package rules

import "testing"

func TestRestrict(t *testing.T) {
	for query, want := range map[string]string{
		`up`: `up{a="b"}`,
		`sum by (consumer_group) (rate(rocketmq_x_total{topic="up"}[5m] offset 1w))`: `sum by (consumer_group) (rate(rocketmq_x_total{topic="up",a="b"}[5m] offset 1w))`,
		`cluster:contrail_x:ratio5m > contrail_store_up{job="contrail"}`:             `cluster:contrail_x:ratio5m{a="b"} > contrail_store_up{job="contrail",a="b"}`,
	} {
		if got := Restrict(query, `a="b"`); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
