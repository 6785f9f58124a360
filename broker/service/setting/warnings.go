package setting

import (
	"cmp"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Codes of the warnings about a change.
const (
	WarnTypeChanges      = "type-changes"
	WarnKeysMove         = "keys-move"
	WarnOrderBreaks      = "order-breaks"
	WarnOrderEnds        = "order-ends"
	WarnIndexStarts      = "index-starts"
	WarnReadQueuesStay   = "read-queues-stay"
	WarnClientsRejected  = "clients-rejected"
	WarnConsumersOnline  = "consumers-online"
	WarnMessagesExpire   = "messages-expire"
	WarnShorterRetention = "shorter-retention"
	WarnNoDedupWindow    = "no-dedup-window"
	WarnRetentionKept    = "retention-kept"
	WarnMinutes          = "minutes-not-months"
	WarnDedupEnds        = "dedup-ends"
	WarnOrderedKeys      = "dedup-ordered-keys"
	WarnUserProperty     = "dedup-user-property"
)

var warningTexts = map[string]string{
	WarnTypeChanges:      "gRPC producers whose messages do not match the new type will be rejected; a change to or from LITE rejects remoting producers too",
	WarnKeysMove:         "some keys will go to different queues, which can break their order",
	WarnOrderBreaks:      "some keys will go to different queues while ordered consumers are at work, so later messages can overtake earlier ones",
	WarnOrderEnds:        "RocketMQ 5 consumers will no longer get the messages of a message group in order",
	WarnIndexStarts:      "hashes of the business IDs in its messages will be stored in the trail",
	WarnReadQueuesStay:   "the removed queues stay readable; lower readQueues once they are drained",
	WarnClientsRejected:  "clients that need the removed permission will be rejected",
	WarnMessagesExpire:   "stored messages that are older than the new retention will be deleted, even if unconsumed",
	WarnShorterRetention: "messages will be deleted sooner, even if unconsumed",
	WarnNoDedupWindow:    "dedupBy has no effect without dedupWindow",
	WarnRetentionKept:    `keepFor is omitted, but stays because it is longer than the cluster's retention; to remove it, set it to "default"`,
	WarnMinutes:          "the unit m means minutes, not months; write six months as 180d, or six minutes as 6min",
	WarnDedupEnds:        "repeated sends will be stored again",
	WarnOrderedKeys:      `with dedupBy KEYS, "lock, unlock, lock" for one key becomes "lock, unlock"; use a property that is unique for each event`,
	WarnUserProperty:     `dedupBy is read as a user property, and messages without it are not deduplicated; use KEYS for the keys, or "default" for the message ID`,
}

// Explain returns the English text of a warning.
func Explain(code string) string { return cmp.Or(warningTexts[code], code) }

// TopicWarnings returns the warnings that follow from a change of a topic's settings alone. old is nil for a new topic,
// and given holds the settings as the user wrote them.
func TopicWarnings(old, next *catalog.Topic, given Values) (codes []string) {
	add := func(code string, applies bool) {
		if applies {
			codes = append(codes, code)
		}
	}
	add(WarnMinutes, parse.MayMeanMonths(given["keepFor"]) && (old == nil || old.KeepFor() != next.KeepFor()))
	if old != nil {
		add(WarnTypeChanges, len(lostTypes(MessageType(old), MessageType(next))) > 0)
		add(WarnKeysMove, old.WriteQueues != next.WriteQueues)
		add(WarnReadQueuesStay, next.WriteQueues < old.WriteQueues)
		add(WarnClientsRejected, old.Perm&^next.Perm&readWrite != 0)
		add(WarnShorterRetention, liteExpiry(next) < liteExpiry(old))
		add(WarnDedupEnds, old.DedupWindow() > 0 && next.DedupWindow() == 0)
	}
	return append(codes, Topics.Cautions(old, next)...)
}
