package shard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// ErrMembers is returned when a membership change is rejected.
var ErrMembers = errors.New("membership change is not possible now")

var errMembersChanged = errors.New("the replicas have changed since it was planned")

// A MemberChange is one change of a group's membership. An ID of 0 means none. A promotion and a removal together use joint consensus.
type MemberChange struct {
	// From must still be the membership when the change is proposed. A change that outlives its caller's timeout could
	// otherwise combine with the next one into an unchecked membership.
	From                     Members
	Learner, Promote, Remove uint64
}

// ChangeMembership proposes a membership change and waits until this replica has applied it. It must be called on the leader.
func (s *Shard) ChangeMembership(ctx context.Context, c MemberChange) error {
	return s.do(ctx, c.command())
}

func (c MemberChange) command() command {
	cc := &pb.ConfChangeV2{}
	include := func(kind pb.ConfChangeType, id uint64) {
		if id != 0 {
			cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: &kind, NodeId: &id})
		}
	}
	include(pb.ConfChangeAddLearnerNode, c.Learner)
	include(pb.ConfChangeAddNode, c.Promote)
	include(pb.ConfChangeRemoveNode, c.Remove)
	body, _ := proto.Marshal(cc) // numbers always encode
	return command{kind: kindMembers, body: body, done: make(chan error, 1), from: &c.From}
}

// Equal reports whether m and other list the same replicas in the same roles.
func (m Members) Equal(other Members) bool {
	return slices.Equal(m.Voters, other.Voters) && slices.Equal(m.Learners, other.Learners) && slices.Equal(m.Outgoing, other.Outgoing)
}

// Responds reports whether a replica is the leader or has responded to it recently.
func (st *Status) Responds(id uint64) bool {
	p, _ := st.Peer(id)
	return id == st.Lead || p.Active
}

// KeepsMajority reports whether most voters could vote after one is added and one is removed. An ID of 0 means none.
func (st *Status) KeepsMajority(add, remove uint64) bool {
	voters, voting := 0, 0
	for _, id := range append([]uint64{add}, st.Members.Voters...) {
		if id == 0 || id == remove {
			continue
		}
		voters++
		if p, _ := st.Peer(id); st.Responds(id) && p.Unfit != UnfitRepairing {
			voting++
		}
	}
	return 2*voting > voters
}

// MemberRequestSetting holds the group's MemberRequest. It is in the log so that the next leader carries on.
const MemberRequestSetting = "member-request"

// MemberJoinedSetting holds a copy of the request whose new replica has joined. It is a separate setting, so that a late write cannot
// undo a later request.
const MemberJoinedSetting = "member-request-joined"

// A MemberRequest is an operator's request to add a replica, to remove one, or both. An ID of 0 means none.
type MemberRequest struct {
	Add    uint64 `json:"add,omitempty"`
	Remove uint64 `json:"remove,omitempty"`
	Since  int64  `json:"since,omitempty"` // Unix ms
	Joined bool   `json:"-"`               // whether the replica on Add has been a member since
}

// storedRequest has the Epoch.Term of a request, which lapses with the next promotion because it names the nodes of one site.
type storedRequest struct {
	MemberRequest
	Epoch uint64 `json:"epoch,omitempty"`
}

// Pending reports whether r requests anything.
func (r MemberRequest) Pending() bool { return r.Add != 0 || r.Remove != 0 }

// Cancels reports whether r removes the replica that an earlier request adds.
func (r MemberRequest) Cancels(earlier MemberRequest) bool {
	return r.Remove != 0 && r.Remove == earlier.Add
}

// RequestedMembers returns the group's request, or the zero value.
func (s *Shard) RequestedMembers() MemberRequest {
	var r storedRequest
	value := s.catalog.Setting(MemberRequestSetting)
	if len(value) == 0 || json.Unmarshal(value, &r) != nil || r.Epoch != s.opts.Epoch.Term {
		return MemberRequest{}
	}
	r.Joined = bytes.Equal(value, s.catalog.Setting(MemberJoinedSetting))
	return r.MemberRequest
}

// RequestMembers replaces the group's request, and waits until that is applied. The zero value clears it. If r.Joined is set, only
// that is stored.
func (s *Shard) RequestMembers(ctx context.Context, r MemberRequest) error {
	return s.do(ctx, s.requestCommand(r))
}

func (s *Shard) requestCommand(r MemberRequest) command {
	setting := catalog.Setting{Name: MemberRequestSetting}
	if r.Joined {
		setting.Name = MemberJoinedSetting
	}
	if r.Pending() {
		setting.Value, _ = json.Marshal(storedRequest{r, s.opts.Epoch.Term}) // numbers always encode
	}
	body, _ := json.Marshal(setting)
	return command{kind: entry.KindSetting, body: body, done: make(chan error, 1)}
}
