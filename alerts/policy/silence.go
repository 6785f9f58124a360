package policy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // every node must read a time zone in the same way, even in an image without zone files
)

// Silence suppresses the notifications of some alerts during a planned period, or at the same time on certain days.
type Silence struct {
	Name   string `json:"name"`   // unique name
	Match  Match  `json:"match"`  // the alerts that it silences; all if it is empty
	Reason string `json:"reason"` // why they are silenced
	// Start of the period, Unix ms; absent if it has already started.
	From int64 `json:"fromAt,omitempty"`
	// End of the period, Unix ms. It is required unless start and end are set.
	Until int64 `json:"untilAt,omitempty"`
	// Time of day at which a recurring silence starts, such as 22:00.
	Start string `json:"start,omitempty"`
	// Time of day at which it ends. If it is not after start, it is on the next day.
	End string `json:"end,omitempty"`
	// Days on which a recurring silence starts, from mon to sun; absent for every day.
	Days []string `json:"days,omitempty"`
	// Time zone of start and end, such as Asia/Shanghai. It is required with them.
	Zone string `json:"zone,omitempty"`
}

// Schedule is a valid Silence with its values parsed.
type Schedule struct {
	Silence
	By         string // who last changed it
	zone       *time.Location
	start, end time.Time // only the hour and minute are set
}

// weekdays is indexed by time.Weekday.
var weekdays = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}

// Normalize validates the silence. An error starts with a field's name.
func (s *Silence) Normalize() error {
	_, err := s.schedule()
	return err
}

func (s *Silence) schedule() (*Schedule, error) {
	err := cmp.Or(text("name", &s.Name, maxPatternBytes), CheckName(s.Name), text("reason", &s.Reason, maxTextBytes),
		text("zone", &s.Zone, maxPatternBytes), s.Match.normalize())
	switch {
	case err != nil:
		return nil, err
	case s.Reason == "":
		return nil, errors.New("reason: is required")
	case s.From < 0 || s.Until != 0 && s.Until <= s.From:
		return nil, errors.New("untilAt: must be after fromAt")
	case s.Start+s.End == "" && (s.Until == 0 || len(s.Days) > 0):
		return nil, errors.New("untilAt: set an end, or the start and end times of a recurring silence")
	case s.Start+s.End == "":
		return &Schedule{Silence: *s}, nil
	case len(s.Days) > len(weekdays):
		return nil, fmt.Errorf("days: has %d entries, but a week has %d", len(s.Days), len(weekdays))
	}
	for i := range s.Days {
		for d := range time.Weekday(len(weekdays)) {
			if strings.EqualFold(strings.TrimSpace(s.Days[i]), d.String()) {
				s.Days[i] = weekdays[d]
			}
		}
		if err := choose("days", &s.Days[i], weekdays); err != nil {
			return nil, err
		}
	}
	out := &Schedule{}
	if out.zone, err = time.LoadLocation(s.Zone); err != nil || s.Zone == "" || s.Zone == "Local" {
		return nil, fmt.Errorf("zone: %q must be a time zone, such as Asia/Shanghai or UTC", s.Zone)
	}
	if out.start, err = timeOfDay("start", &s.Start); err != nil {
		return nil, err
	}
	out.end, err = timeOfDay("end", &s.End)
	out.Silence = *s
	return out, err
}

func timeOfDay(field string, value *string) (time.Time, error) {
	t, err := time.Parse("15:04", strings.NewReplacer("：", ":", "24:00", "0:00").Replace(strings.TrimSpace(*value)))
	if err != nil {
		return t, fmt.Errorf("%s: %.64q must be a time of day, such as 22:00", field, *value)
	}
	*value = t.Format("15:04")
	return t, nil
}

// Period returns the period of the silence that includes now, in Unix ms, and reports whether there is one.
func (s *Schedule) Period(now time.Time) (from, until int64, active bool) {
	at := now.UnixMilli()
	if at < s.From || s.Until != 0 && at >= s.Until {
		return 0, 0, false
	}
	if s.zone == nil {
		return s.From, s.Until, true
	}
	year, month, today := now.In(s.zone).Date()
	for _, day := range []int{today, today - 1} {
		lastDay := day
		if !s.end.After(s.start) {
			lastDay++
		}
		from = time.Date(year, month, day, s.start.Hour(), s.start.Minute(), 0, 0, s.zone).UnixMilli()
		until = time.Date(year, month, lastDay, s.end.Hour(), s.end.Minute(), 0, 0, s.zone).UnixMilli()
		weekday := weekdays[time.Date(year, month, day, 12, 0, 0, 0, s.zone).Weekday()]
		if from <= at && at < until && (len(s.Days) == 0 || slices.Contains(s.Days, weekday)) {
			return max(from, s.From), min(until, cmp.Or(s.Until, until)), true
		}
	}
	return 0, 0, false
}
