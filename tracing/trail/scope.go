package trail

// A Source returns a Reader whose queries are limited by a scope. It is the only way to get a Reader.
type Source func(Scope) Reader

// A Scope says what the user of a Reader may see.
type Scope struct {
	// Names, if not nil, returns the topics and consumer groups to which queries are limited. It is called for each query, so that
	// a request that makes none need not list its names.
	Names func() *Restriction
	// HiddenKeys lists the topics whose messages seem to have no keys: no result has those keys, and no search finds them. That
	// includes the topics' scheduled copies, retries, dead letters and rejected sends, and all client trace messages.
	HiddenKeys []string
	// HidesID, if not nil, reports whether a business ID is left out of all results and searches. topic is Message.SentTo, and
	// irregular is businessid.Result.Irregular.
	HidesID func(topic, field string, irregular bool) bool
	// HidesErrors, if not nil, reports whether the errors of a topic's messages lose their message and their detail.
	HidesErrors func(topic string) bool
}

// Everything is the scope of the node's own work, such as alert rules and replays.
var Everything = Scope{}

// Restriction returns the names to which the scope is limited, or nil.
func (s *Scope) Restriction() *Restriction {
	if s.Names == nil {
		return nil
	}
	return s.Names()
}

// A Restriction limits queries to some topics and consumer groups. Queries then behave as if the rows of all others had
// never been recorded: those rows appear in no result, count toward no total and use up no limit. Events about the
// cluster itself are left out too, except for leader changes and stalls, which explain delays.
//
// Topics must include the retry and dead-letter topics that queries may read. The zero value matches no topic or group.
type Restriction struct{ Topics, Groups []string }
