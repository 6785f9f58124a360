// Package inject lists the bugs that tests can switch on in the broker to check that the simulator detects them.
//
// The bugs exist only in builds with the injectbugs tag. In every other build a [Switch] is an empty struct whose
// methods return false, so the compiler removes the branches that they guard.
package inject

// Bug identifies one deliberate defect.
type Bug uint8

// Bugs in the segment log.
const (
	TrustDamage      Bug = iota + 1 // corrupt entries are served, or truncated like a torn tail
	TrustIncoming                   // segments from another replica are installed without verification
	ForgetMarker                    // a snapshot install moves files before it writes its marker
	ForgetTruncation                // a truncation changes the file before it is recorded
)

// Bugs in the raft node.
const (
	AckBeforeSync  Bug = iota + 16 // responses are sent before the entries that they acknowledge are synced
	VoteBeforeSync                 // a vote is sent before the hard state is synced
	ForgetVote                     // the hard state is never written
	ApplyTwice                     // every 50th entry is applied twice
	ForgetMembers                  // the commit of a membership change is not persisted
)

// Bugs in the shard.
const (
	LeadWithoutNoOp  Bug = iota + 32 // a new leader assigns offsets before it has applied its log
	ReadPastCommit                   // readers see entries that are written but not committed
	KeepNextOffsets                  // a new leader reuses the next offsets of its previous term
	KeepForming                      // like KeepNextOffsets, for lite topics
	ServeAfterDefeat                 // a replica that stepped down still reports that it leads
	AnswerUncertain                  // proposals in flight when leadership is lost are reported as stored
	KeepNoted                        // offset commits that never reached the log survive a loss of leadership
	DropTail                         // the newest entry is dropped at a restart
	DropUnsaved                      // retention deletes segments that no checkpoint covers
	VoteUnrepaired                   // a replica that lost its log votes before it has caught up
	BootstrapUnasked                 // an initial member takes part without querying the other members
	ForgetLocks                      // a new leader starts with no queue locks
	FireFormed                       // due timers fire without regard to entries that are proposed but not applied
	FireAgain                        // timers fire although the cursor has moved since they were selected
	FireEarly                        // timers fire by the newest entry's time instead of the leader's clock
	KeepDue                          // a due time in the past is not raised when the message is scheduled
	TrustParked                      // scheduled messages are copied without a checksum check
	TrustStored                      // like TrustParked, for all other stored messages
	RefuseStale                      // a leader that may have been replaced rejects a proposal
	PlanByPlace                      // a planned pop is validated by the group's offset alone
	ResetBeside                      // an offset reset shares its entry, and later entries do not wait for it
	DropGone                         // a proposal is committed without its messages when their topic is deleted
	DropReparked                     // a scheduled message that should move to a new segment is dropped
	ExpireByClock                    // lite topics expire by each replica's clock instead of the log's time
	DropLetters                      // dead letters are deleted with their segment
)

// Bugs in the shard that affect one kind of command. Test for them with [Switch.IsFor].
const (
	AnswerFormed Bug = iota + 64 // proposals are acknowledged before they are applied
	Unasked                      // proposals enter the log although their precondition fails
	Bare                         // a proposal's messages are stored without its commands
	Alone                        // a proposal's commands are stored without its messages
	Forget                       // the effect of the commands is lost at a restart
)
