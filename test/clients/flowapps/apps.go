package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
)

var apps = []*app{
	{"shop", shop, true, "orders mails",
		"Orders go from new to paid to shipped as tags of one topic, carry a customer key too, and are paid 5 to 20 s later by 70% of users."},
	{"pharmacy", pharmacy, false, "prescriptions checks labels pickups",
		"Prescriptions follow a plain chain until a second labeler instance of a new release acknowledges without sending labels."},
	{"signup", signup, true, "accounts invites activations followups tips",
		"Activation drifts from 90% to 45% of invited users, and each activation schedules a follow-up 60 s later."},
	{"media", media, true, "uploads probes thumbnails published",
		"Uploads fan out to two siblings, one always a few milliseconds faster, and a publisher joins them and is slow for a while."},
	{"claims", claims, false, "filed assessed approved rejected payouts letters",
		"Claims are either approved or rejected, and the payer starts to drop the quarter that came through the partner channel."},
	{"depot", depot, true, "orders picked manifests dispatched",
		"Picked orders are collected into manifests that carry many order keys, and are then dispatched one by one."},
	{"loyalty", loyalty, true, "purchases points vouchers audit",
		"Purchases use a reused customer ID or no key, every fifth earns a voucher, and audit entries have a constant key."},
	{"travel", travel, false, "bookings reservations tickets itineraries",
		"Each step has its own key and shares only a trace, and the ticketer starts to fail so that reservations are dead-lettered."},
	{"campus", campus, true, "meters weather badges prints",
		"Four unrelated topics have counters as keys, two in lockstep from one process and two at different speeds."},
	{"press", press, true, "drafts reviews accepted syndicated",
		"Drafts loop through review until accepted, and syndication has steady retries and a few dead letters."},
}

func shop(a *app) {
	web := a.service("web")
	a.consume("checkout", "orders:new", func(_ *service, m msg) bool {
		work(3, 12)
		if chance(0.7) {
			later(5000, 19500, func() { web.send(m.next("orders", "paid"), m) })
		}
		return true
	})
	a.consume("fulfillment", "orders:paid", relay("orders", "shipped", 200, 450))
	a.consume("notifier", "orders:paid||shipped", func(s *service, m msg) bool {
		work(5, 20)
		return s.send(m.next("mails", "").keyed(m.keys[0]).with("template", m.tag), m)
	})
	a.consume("mailer", "mails", sink)
	arrivals(3, func(n int) {
		web.send(newMsg("orders", "new", fmt.Sprint("SO-", 480000+n), fmt.Sprint("CUST-", 1000+rand.IntN(250))))
	})
}

func pharmacy(a *app) {
	portal := a.service("portal")
	a.consume("checker", "prescriptions", relay("checks", "", 20, 90))
	a.consume("labeler.v1", "checks", relay("labels", "", 10, 50))
	a.consume("counter", "labels", relay("pickups", "", 100, 600))
	a.consume("sms", "pickups", sink)
	a.fault("checks", "labels", func() {
		a.consume("labeler.v2", "checks", func(*service, msg) bool { work(10, 50); return true })
	})
	arrivals(2.5, func(int) {
		portal.send(newMsg("prescriptions", "", randomID("rx")).with("store", pick("north", "center", "airport")))
	})
}

func signup(a *app) {
	web := a.service("web")
	a.consume("inviter", "accounts", relay("invites", "", 10, 40))
	a.consume("mailer", "invites", func(_ *service, m msg) bool {
		work(20, 80)
		// A campaign gradually brings in visitors who are less interested.
		if chance(0.9 - 0.45*min(progress(), 1)) {
			later(3000, 12000, func() { web.send(m.next("activations", ""), m) })
		}
		return true
	})
	a.consume("onboarding", "activations", func(s *service, m msg) bool {
		followup := m.next("followups", "")
		followup.delayLevel = 5 // This level is one minute.
		return s.send(followup, m)
	})
	a.consume("coach", "followups", relay("tips", "", 10, 40))
	a.consume("push", "tips", sink)
	arrivals(3, func(int) { web.send(newMsg("accounts", "", randomID("u_")).with("plan", pick("free", "free", "team"))) })
}

func media(a *app) {
	api := a.service("api")
	a.consume("prober", "uploads", relay("probes", "", 4, 5))
	a.consume("thumbnailer", "uploads", relay("thumbnails", "", 11, 13))
	var storage sync.Mutex
	var firstPart sync.Map
	a.consume("publisher", "probes thumbnails", func(s *service, m msg) bool {
		// Storage is slow for a fifth of the run, so a backlog builds up and then drains.
		storage.Lock()
		if p := progress(); p > 0.45 && p < 0.65 {
			work(450, 650)
		} else {
			work(5, 15)
		}
		storage.Unlock()
		other, found := firstPart.LoadOrStore(m.keys[0], m)
		if !found || other.(msg).topic == m.topic {
			return true
		}
		return s.send(m.next("published", ""), other.(msg), m)
	})
	a.consume("cdn", "published", sink)
	arrivals(2.5, func(int) { api.send(newMsg("uploads", pick("photo", "photo", "clip"), randomID("asset/"))) })
}

func claims(a *app) {
	intake := a.service("intake")
	var broken atomic.Bool
	a.consume("assessor", "filed", relay("assessed", "", 50, 300))
	a.consume("decider", "assessed", func(s *service, m msg) bool {
		work(10, 60)
		if chance(0.75) {
			return s.send(m.next("approved", ""), m)
		}
		return s.send(m.next("rejected", ""), m)
	})
	a.consume("payer", "approved", func(s *service, m msg) bool {
		work(20, 120)
		if broken.Load() && m.attrs["channel"] == "partner" {
			return true
		}
		return s.send(m.next("payouts", ""), m)
	})
	a.consume("writer", "rejected", relay("letters", "", 20, 80))
	a.consume("bank", "payouts", sink)
	a.consume("post", "letters", sink)
	a.fault("approved", "payouts", func() { broken.Store(true) })
	arrivals(3.5, func(n int) {
		intake.send(newMsg("filed", "", fmt.Sprintf("CLM-%07d", 91000+n)).
			with("channel", pick("web", "app", "phone", "partner")).with("line", pick("car", "home", "pet")))
	})
}

func depot(a *app) {
	erp, planner := a.service("erp"), a.service("planner")
	dock := make(chan msg, 10000)
	a.consume("picker", "orders", relay("picked", "", 300, 1500))
	a.consume("packer", "picked", func(_ *service, m msg) bool { dock <- m; return true })
	every(4*time.Second, func() {
		var load []msg
		keys := []string{randomID("MF")}
		for len(dock) > 0 {
			m := <-dock
			load, keys = append(load, m), append(keys, m.keys[0])
		}
		if len(load) > 0 {
			planner.send(newMsg("manifests", "", keys...), load...)
		}
	})
	a.consume("carrier", "manifests", func(s *service, m msg) bool {
		for _, order := range m.keys[1:] {
			work(5, 25)
			if !s.send(m.next("dispatched", "").keyed(order), m) {
				return false
			}
		}
		return true
	})
	a.consume("tracking", "dispatched", sink)
	arrivals(3, func(n int) { erp.send(newMsg("orders", "", fmt.Sprint("WO", 7300000+n))) })
}

func loyalty(a *app) {
	till := a.service("till")
	var cards sync.Mutex
	stamps := map[string]int{}
	a.consume("accrual", "purchases", func(s *service, m msg) bool {
		work(10, 60)
		return s.send(m.next("points", ""), m)
	})
	a.consume("auditor", "purchases", func(s *service, m msg) bool { return s.send(m.next("audit", "").keyed("AUDIT"), m) })
	a.consume("rewards", "points", func(s *service, m msg) bool {
		work(5, 30)
		member := m.attrs["member"]
		cards.Lock()
		stamps[member]++
		due := stamps[member]%5 == 0
		cards.Unlock()
		return !due || s.send(m.next("vouchers", "").keyed(member), m)
	})
	a.consume("wallet", "vouchers", sink)
	a.consume("archive", "audit", sink)
	arrivals(4, func(int) {
		// A few regulars make most purchases, and the older tills set no key.
		member := fmt.Sprint("member-", 500+int(60*rand.Float64()*rand.Float64()))
		m := newMsg("purchases", "").with("member", member)
		if chance(0.8) {
			m = m.keyed(member)
		}
		till.send(m)
	})
}

func travel(a *app) {
	web := a.service("web")
	var broken atomic.Bool
	a.consume("reserver", "bookings", func(s *service, m msg) bool {
		work(40, 250)
		return s.send(m.next("reservations", "").keyed(randomID("PNR")), m)
	})
	a.consume("ticketer", "reservations", func(s *service, m msg) bool {
		work(30, 150)
		if broken.Load() || chance(0.02) {
			return false
		}
		return s.send(m.next("tickets", "").keyed(randomID("TKT")), m)
	}, consumer.WithMaxReconsumeTimes(2))
	a.consume("documents", "tickets", func(s *service, m msg) bool {
		work(20, 70)
		return s.send(m.next("itineraries", "").keyed(), m)
	})
	a.consume("mailer", "itineraries", sink)
	a.fault("reservations", "tickets", func() { broken.Store(true) })
	arrivals(2, func(int) {
		m := newMsg("bookings", "", randomID("BK")).with("cabin", pick("economy", "economy", "business"))
		m.trace = newTrace()
		web.send(m)
	})
}

func campus(a *app) {
	gateway, doors, printers := a.service("gateway"), a.service("doors"), a.service("printers")
	a.consume("energy", "meters", sink)
	a.consume("display", "weather", sink)
	a.consume("security", "badges", sink)
	a.consume("quota", "prints", sink)
	// The gateway polls two unrelated devices in one loop, and numbers the readings of each.
	meter, weather := 100000, 100000
	every(500*time.Millisecond, func() {
		if progress() >= 1 {
			return
		}
		meter++
		gateway.send(newMsg("meters", "", strconv.Itoa(meter)))
		work(10, 30)
		weather++
		gateway.send(newMsg("weather", "", strconv.Itoa(weather)))
	})
	arrivals(3, func(n int) { doors.send(newMsg("badges", "", strconv.Itoa(n))) })
	arrivals(2.2, func(n int) { printers.send(newMsg("prints", "", strconv.Itoa(n))) })
}

func press(a *app) {
	cms := a.service("cms")
	a.consume("editor", "drafts", func(s *service, m msg) bool {
		work(100, 500)
		return s.send(m.next("reviews", pick("accept", "accept", "revise")), m)
	})
	a.consume("rewriter", "reviews:revise", relay("drafts", "", 500, 2000))
	a.consume("desk", "reviews:accept", relay("accepted", "", 10, 50))
	a.consume("syndicator", "accepted", func(s *service, m msg) bool {
		work(20, 100)
		// The partner's API fails now and then, and always rejects the rare legacy format.
		if chance(0.12) || m.attrs["format"] == "legacy" {
			return false
		}
		return s.send(m.next("syndicated", ""), m)
	}, consumer.WithMaxReconsumeTimes(3))
	a.consume("indexer", "syndicated", sink)
	arrivals(2, func(int) {
		format := "html"
		if chance(0.03) {
			format = "legacy"
		}
		cms.send(newMsg("drafts", "", randomID("story-")).with("format", format))
	})
}
