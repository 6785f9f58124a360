package trail

// A BusinessID is an ID with its value, which was read from the message in the log. It may be shown, but never stored.
type BusinessID struct {
	Field string `json:"field"` // the body field or property that has the ID
	Value string `json:"value"` // its value
}
