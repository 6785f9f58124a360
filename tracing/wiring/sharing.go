package wiring

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// While another site or an Apache broker can serve this cluster's clients, the trail may lack sends and deliveries without knowing it.
// This file records those periods in the registry, and reports them as gaps.

const (
	sharingInterval = time.Second
	sharingTimeout  = 2 * time.Second
)

// FollowSharing keeps the record up to date whenever this node leads the meta group. A period that is recorded late ends late.
func (t *Trail) FollowSharing() (stop func()) {
	return rpc.Repeat(sharingInterval, func(now time.Time) {
		if !t.Groups.Meta().Svc.Leads() {
			return
		}
		edit, due := t.Registry.Current().UpdateSharing(now.UnixMilli(), t.Groups.Site.Fenced())
		if !due {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), sharingTimeout)
		defer cancel()
		if err := t.Registry.Change(ctx, &registry.Change{By: t.Groups.Name, Edits: []registry.Edit{edit}}); err != nil {
			t.Groups.Log.Warn("cannot record when other brokers could serve this cluster's clients; will retry", "err", err)
		}
	})
}

func (t *Trail) elsewhere() []trail.Gap {
	recorded, _ := t.Registry.Current().Sharing()
	return gapsElsewhere(recorded, t.Groups.Site.History(), t.Groups.Site.UnconfirmedSince())
}

// gapsElsewhere returns the periods in which other brokers may have served clients. unconfirmed is the result of
// site.Agent.UnconfirmedSince.
func gapsElsewhere(recorded registry.Sharing, history site.History, unconfirmed int64) (gaps []trail.Gap) {
	add := func(code string, fromMillis, toMillis int64, reason string) {
		gaps = append(gaps, trail.Gap{Code: code, Source: trail.SourceElsewhere, FromMicros: fromMillis * 1000, ToMicros: toMillis * 1000,
			Reason: reason})
	}
	for _, p := range recorded.Migrations {
		add(trail.GapMigrating, p.From, p.To, "Apache RocketMQ brokers also served clients during a migration")
	}
	if n := len(recorded.Migrations); n > 0 {
		add(trail.GapBeforeMigration, 0, recorded.Migrations[n-1].From, "Apache RocketMQ brokers served clients before a migration")
	}
	for _, p := range history {
		if p.Forced {
			add(trail.GapSplit, p.CompleteUntil, recorded.Fenced[p.Epoch], "the other site may have served clients too, around a forced promotion")
		}
	}
	if unconfirmed > 0 {
		add(trail.GapSiteUnreachable, unconfirmed, 0, "the other site is unreachable, and may have been promoted")
	}
	return gaps
}
