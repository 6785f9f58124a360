package businessid

// A Shown is an ID in a response. Its value was read from the message in the log, and must not be stored anywhere else.
type Shown struct {
	Field string `json:"field"` // the body field or property that has the ID
	Value string `json:"value"` // its value
	// why the field and the value are empty: expired (the log no longer has the message) or unread (it could not be read in time)
	Missing string `json:"missing,omitempty"`
}

// Values of Shown.Missing.
const (
	Expired = "expired"
	Unread  = "unread"
)

// Or returns the text for a column of keys: the keys if there are any, and else the value or the reason why it is missing.
func (s *Shown) Or(keys string) string {
	switch {
	case s == nil || keys != "":
		return keys
	case s.Missing != "":
		return "(" + s.Missing + ")"
	}
	return s.Value
}
