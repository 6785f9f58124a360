package inspect

// Site describes a cluster that has a standby site, or is one.
type Site struct {
	Name    string `json:"name"`    // name of the responding node's site
	Peer    string `json:"peer"`    // name of the other site
	Standby bool   `json:"standby"` // whether this site is the standby
	// A majority of the standby's nodes has everything that was acknowledged before this time, Unix ms; 0 if unknown.
	CompleteUntil int64 `json:"completeUntil"`
	// Time since completeUntil in ms. If that is unknown, it is the time since the responding node started.
	LagMillis int64  `json:"lagMillis"`
	Switching bool   `json:"switching,omitempty"` // whether a switch or a promotion has started and not finished
	Problem   string `json:"problem,omitempty"`   // why the standby is not following, if that is known
}

// IsStandby reports whether s is a standby site. s may be nil.
func (s *Site) IsStandby() bool { return s != nil && s.Standby }
