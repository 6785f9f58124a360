package flows

import "time"

// This file has the numbers by which flows are judged. Limits on memory and time are beside the code that they protect. A name that
// ends in OneIn is a share: 20 means one in twenty.

// Evidence in general.
const (
	// minKeys is the number of keys from which anything is inferred, and minBaseline the number that shows what is usual.
	minKeys     = 10
	minBaseline = 2 * minKeys
	// minRecurring is the number of keys that makes a pattern.
	minRecurring = 3
	// mostly is the share from which something counts as the rule.
	mostly = 0.9
	// maxClockSkew is how far a producer's clock or another node's may be off.
	maxClockSkew = time.Second
)

// Kinds of keys.
const (
	// maxTags is the most tags of a topic that can be steps. More are categories, such as cities.
	maxTags = 12
	// maxKeysOfCase is the number of keys beyond which a message is a batch of cases.
	maxKeysOfCase = 4
	// maxRepeats is the number of messages of one step with the same key from which that key counts as constant.
	maxRepeats = 100
	// A step's keys are reused if they come back this often on average. Messages within sameOccasion count once, as do an order's items.
	reusedFrom   = 2.5
	sameOccasion = 5 * time.Second
	// Keys are reused more than others from this factor on. For a ranking, reuse is rounded to 1/reuseSteps, so that noise is a tie.
	moreReused = 1.1
	reuseSteps = 10
	// minHexKey is the length from which a hexadecimal key is random, so that its first letters are not a prefix.
	minHexKey = 16
)

// Links.
const (
	// maxCandidates is the most steps that are compared with each other, as those that may precede one step.
	maxCandidates = 12
	// A step is a candidate if it precedes at least this share of the later step's messages, and a link if it is the best candidate for
	// winsOneIn of them. Fewer are strays, such as the messages of a manual repair.
	precedesOneIn = 50
	winsOneIn     = 25
	// rarerFamily is the factor by which one kind of key must link fewer messages than another to lose against it, whatever its quality.
	rarerFamily = 4
	// looselyOrdered is the share of pairs with reused keys that must be in order. By chance, half are.
	looselyOrdered = 0.75
	// aboutHalf is the most keys that arrive if each message has a second key that is not passed on.
	aboutHalf = 2.0 / 3
	// Two steps are alternatives if at most this share of the rarer one's keys reach both.
	bothOneIn = 20
	// A step waits for another if their delays correlate by minPull, and by more than pullNoise divided by the root of their number.
	minPull   = 0.4
	pullNoise = 5
	// minSends is the fewest sends with known deliveries from which a consumer group is named.
	minSends = 4
	// settleTime lets the consumers of a probed message commit their offsets.
	settleTime = 15 * time.Second
)

// Counters, whose numbers are equal by chance.
const (
	// batchFrom is the number of earlier messages for each later one beyond which the step collects batches. A counter does not.
	batchFrom = 2
	// A sample leaves one number in n on average, and rarely a hole of sampledHole times that.
	sampledHole = 3
	// A pace is irregular if its short and its long gaps differ by a share of 1/irregularity, and by irregularity times the jitter of
	// the delays. The longest gaps are left out, because they may be pauses.
	shortGapPercentile = 10
	longGapPercentile  = 60
	irregularity       = 4
	// A counter is young while it is within youngCounter of a round number. One in counterProbes of the numbers that far away is tried.
	youngCounter  = 2_000_000
	counterProbes = 1000
	// maxCounterDelay is the longest median time of a step that changes the prefix of numbers which could also come from two counters.
	maxCounterDelay = time.Minute
	// Two steps cannot share stems by chance if those have distinctiveLength characters, and are distinctiveGap apart as numbers.
	distinctiveLength = 8
	distinctiveGap    = 50
)

// Business IDs and prefixes.
const (
	// A value in more columns than this is a small number that means something else in each.
	maxColumnsOfValue = 60
	// minSharedPercentage is the part of the smaller of two columns that they must share.
	minSharedPercentage = 10
	// keysBeside is the share of a topic's keys from which they occur together with a field, and therefore identify something else.
	keysBeside = 0.8
	// Small numbers also match a few values of other fields, so a field that matches rarerField times fewer than the best is ignored.
	rarerField = 4
	// A change of prefix is rejected if this share of its columns' twins differ in yet other ways, as with random letters before a number.
	irregularOneIn = 50
	// An unproven change is rejected if more than this share of its twins are linked without it.
	redundantOneIn = 10
	// minEnd is the length from which a part of a stem is unlikely to be a suffix that all keys share.
	minEnd = 13
	// beyondCommonStem is how many more characters of a key must match if many keys have its stem.
	beyondCommonStem = 4
)

// Messages that lack the followed field.
const (
	// minOfKind is the number of messages from which a kind has a pace.
	minOfKind = 3
	// A kind is new if it first appeared this many of its own intervals after the messages with the field.
	newAfterIntervals = 10
	// A kind is usual if usualOneIn of its messages occurred while the step worked, that is, while the lacking follow-ups were at most
	// lackingOneIn of their number.
	usualOneIn   = 10
	lackingOneIn = 4
	// Unexplained messages are strays if they amount to less than this share of the missing IDs.
	strayOneIn = 3
)

// Delays.
const (
	// minUsual is the least time that a key is given to reach the next step. It covers the commit of an offset and the trail's lag.
	minUsual = 10 * time.Second
	// A key is given the lower of these multiples of the delays, because a few very slow keys are not usual.
	usualOfP99    = 2
	usualOfMedian = 10
	// A run of keys shows that the others were in a backlog if it needed at most 1/quickRun of their allowance.
	quickRun = 20
	// A queue counts as working for quietFactor times its longest pause after its last arrival, within these limits.
	quietFactor = 3
	minQuiet    = 30 * time.Second
	maxQuiet    = 5 * time.Minute
	// At least this share of the aroundHead keys at the head of a queue must be late. Fewer are stragglers, which hold up no other key.
	lateOneIn  = 20
	aroundHead = 2 * lateOneIn
	// An instance may be stuck if minHeldRun keys have gone missing since it fell silent, and one is among the last recentKeys.
	minHeldRun = 5
	recentKeys = 3 * lateOneIn
	// An instance that first sends after the link's first startingKeys has been started later than the others.
	startingKeys = 2 * minBaseline
	// A sample of a longer time than maxPaceRange is too sparse to show a queue that has formed recently.
	maxPaceRange = 3 * time.Hour
)

// Losses. A surprise is that of changes.Surprise.
const (
	// A link is broken if it had passed on the share reliable, and has lost the share minLoss since.
	reliable = 0.97
	minLoss  = 0.05
	// A step that filters can break too. It must have lost minDecline of its best share, which minDeclineBaseline keys have shown.
	minDecline         = 0.1
	minDeclineBaseline = 100
	// minSurprise is that beyond which the best of all shifts is not taken for chance.
	minSurprise = 25
	// A period that the user has chosen needs less. About one in 600 has minSurpriseOfChosen by chance.
	minSurpriseOfChosen = 10
	// minSurpriseOfRise, three standard deviations, suffices for doubt about messages without the field, because doubt is safe.
	minSurpriseOfRise = 9
	// dipPositions is the number of places at which a dip may start or end.
	dipPositions = 64
	// costOfChange is the log likelihood by which the best of many positions fits mere noise.
	costOfChange = 4
	// leastChance keeps a drifting share from calling any key impossible.
	leastChance = 0.01
	// A run of missing keys is no chance if its probability is below minChanceOfRun.
	minChanceOfRun = 0.001
	// blurSigmas is the number of standard errors by which filtered keys can blur the bounds of a fault.
	blurSigmas = 4
)
