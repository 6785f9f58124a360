package groups

import "github.com/contrailmq/contrail/broker/observe/inspect"

// Verdicts of a check's items.
const (
	Fine    = "fine"
	Problem = "problem"
	Unknown = "unknown"
)

// Item is one thing that a check looked at.
type Item struct {
	Code    string   `json:"code"`
	Verdict string   `json:"verdict"` // fine, problem, unknown
	Number  int64    `json:"number"`  // that the verdict rests on
	Found   Sentence `json:"found"`   // what was found, or why it is not known
	Next    Sentence `json:"next"`    // what to do first; no code: nothing
	Page    string   `json:"page"`    // of the console, where the evidence is
	// Finding is the code of the finding that reports the same problem, if there is one.
	Finding string `json:"finding,omitempty"`
}

// Codes of items: the vendor's six in their order, then ours.
const (
	ItemOnline        = "online"
	ItemConsumers     = "consumers"
	ItemSubscriptions = "subscriptions"
	ItemClientIDs     = "client-ids"
	ItemConsumeType   = "consume-type"
	ItemBacklog       = "backlog"
	ItemThreads       = "threads"
	ItemOwners        = "owners"
	ItemHead          = "head"
	ItemLate          = "late-acknowledgements"
	ItemIdle          = "idle-members"
	ItemSlow          = "slow-members"
	ItemHotQueue      = "hot-queue"
	ItemVersions      = "versions"
	ItemClocks        = "clocks"
	ItemTopics        = "topics"
	ItemFindings      = "findings"
)

// Report is the outcome of a check.
type Report struct {
	ID       string `json:"id"`
	Group    string `json:"group"`
	At       int64  `json:"at"` // ms
	By       string `json:"by"`
	Problems int    `json:"abnormalItems"`
	Faulted  int    `json:"faultedMembers"`
	Unknown  int    `json:"unknownItems"`

	Online     bool `json:"online"`
	Backlog    bool `json:"messageAccumulation"`
	Consistent bool `json:"subscriptionConsistency"`
	SharedIDs  bool `json:"duplicateClientId"`
	MixedTypes bool `json:"differentConsumerType"`

	Items         []Item          `json:"items"`
	Subscriptions []Subscribed    `json:"subscriptions"`
	Members       []CheckedMember `json:"members"`
	MembersLeft   int             `json:"membersOmitted"` // that are not in the report
}

// Subscribed is a subscription with how many members have it.
type Subscribed struct {
	Subscription inspect.Subscription `json:"subscription"`
	Members      int                  `json:"members"`
}

// CheckedMember is what a check found at one member.
type CheckedMember struct {
	ClientID    string   `json:"clientId"`
	Addr        string   `json:"addr"`
	Language    string   `json:"language"`
	Version     string   `json:"version"`
	ConsumeType string   `json:"consumeType"`
	Pops        bool     `json:"isPop"`
	Faulted     bool     `json:"isFaulted"`
	Problems    []string `json:"problems"` // codes of the items in which it has a part
	Backlog     int64    `json:"messageAccumulation"`
	Mark        string   `json:"mark"`
	Deadlock    bool     `json:"deadLock"`       // threads waited for a lock, twice at the same place
	Blocked     []string `json:"deadLockThread"` // their names and places
	Threads     string   `json:"stack"`          // of the threads that consume; "": not told
	NotAsked    string   `json:"notAnswered"`    // why it told nothing of itself; "": it did
	ClockMicros int64    `json:"clockMicros"`    // how far its clock is ahead; 0: not much, or not known
}

// ReportMembersMax bounds the members in a report, those with problems first.
const ReportMembersMax = 200

// Change is an item that differs between two reports.
type Change struct {
	Code   string `json:"code"`
	Before string `json:"before"` // verdict
	After  string `json:"after"`
	Was    int64  `json:"was"`
	Is     int64  `json:"is"`
}

// Compare names the items whose verdict or number differs, in their order.
func Compare(before, after *Report) (all []Change) {
	was := map[string]*Item{}
	for i := range before.Items {
		was[before.Items[i].Code] = &before.Items[i]
	}
	for i := range after.Items {
		now := &after.Items[i]
		old := was[now.Code]
		if old != nil && (old.Verdict != now.Verdict || old.Number != now.Number) {
			all = append(all, Change{now.Code, old.Verdict, now.Verdict, old.Number, now.Number})
		}
		delete(was, now.Code) // ItemFindings can occur several times
	}
	return all
}
