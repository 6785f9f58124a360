// Package compare finds what a set of messages has in common. It ranks the attribute values that
// are more frequent among chosen messages than among others, and clusters the chosen messages by them.
//
// A [Fact] is a message with its attributes. An attribute that is not listed is unknown, and one with an empty value
// is known to be absent. A [Finding] is an attribute value with its share on both sides.
//
// # Scoring
//
// Both shares come from samples, so each is taken at the conservative end of its Wilson interval: the lower bound l
// for the chosen messages, and the upper bound u for the others. The score is l·log2(l/u) bits, which is the value's
// contribution to the relative entropy of the two sides. A value that all chosen messages and half of the others have
// scores 1 bit. One that 60% and 2% have scores about 3.
//
// Among a million tags some differ by chance, so the intervals widen with the number of values (the Bonferroni
// correction). If a fifth of the others have a tag, three of three chosen messages with it are not a finding, but
// thirty of thirty are.
//
// The outcome is [TooFew] with fewer than [MinMessages] messages, and [Alike] if no value differs. All functions are
// pure, and the scores do not depend on the order of the facts.
package compare
