package simulation

import (
	"encoding/json"
	"fmt"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// In some runs, an administrator deletes and recreates the topic and changes its queue count. A
// recreated topic is a different topic, and must contain nothing from the old one.

// queueKey identifies a queue of one incarnation of a topic.
type queueKey struct {
	topic   string
	created int64 // position of the entry that created the topic
	queue   int32
}

const noTopic = -1

// administer starts the administrator.
func (w *world) administer() {
	c := &client{w: w, name: "admin", inflight: map[*try]bool{}}
	w.clients = append(w.clients, c)
	var again func()
	again = func() {
		w.after(w.between(300*milli, 3*second), func() {
			if !w.stopped {
				w.changeTopic()
				again()
			}
		})
	}
	again()
}

func (w *world) changeTopic() {
	m := w.anyLeader()
	if m == nil {
		return
	}
	if _, ok := m.shard.Catalog().Topic(topic); !ok {
		return
	}
	switch w.rng.IntN(4) {
	case 0:
		m.deleteTopic()
	case 1:
		m.deleteTopic()
		m.putTopic(queues)
	default:
		m.putTopic(int32(w.between(queues, 2*queues)))
	}
	m.turn()
}

func (m *member) deleteTopic() {
	m.w.logf("%s is asked to delete the topic", m)
	m.shard.Command(entry.KindTopicDelete, []byte(topic))
}

func (m *member) putTopic(n int32) {
	m.w.logf("%s is asked for the topic with %d queues", m, n)
	body, _ := json.Marshal(catalog.NewTopic(topic, n))
	m.shard.Command(entry.KindTopicPut, body)
}

// addTopicCommand applies a topic creation, change or deletion to the model.
func (w *world) addTopicCommand(k entry.Kind, body []byte, pos int64) error {
	if k == entry.KindTopicDelete {
		w.covered(Deleted)
		delete(w.truth.made, string(body))
		return nil
	}
	var e catalog.Topic
	if err := json.Unmarshal(body, &e); err != nil {
		return err
	}
	if e.Name == topic {
		w.covered(Changed)
	}
	if _, there := w.truth.made[e.Name]; !there {
		w.truth.made[e.Name] = pos
	}
	return nil
}

// created returns the position at which the named topic was created, or noTopic if it does not exist.
func (t *truth) created(name string) int64 {
	if pos, ok := t.made[name]; ok {
		return pos
	}
	return noTopic
}

// goneMessage is a message whose producer was told that its topic had been deleted.
type goneMessage struct {
	id      string
	created int64
}

// checkGone checks that each goneMessage's topic really was deleted.
func (w *world) checkGone() {
	for _, g := range w.truth.gone {
		if g.created == w.truth.created(topic) {
			w.violate("message %s: its topic was reported as deleted, but still exists", g.id)
		}
	}
}

func (p queueKey) String() string {
	return fmt.Sprintf("queue %d of topic %s made at %d", p.queue, p.topic, p.created)
}

// find returns a queue of the current topic, or nil.
func (m *member) find(id int32) *queue.Queue {
	if t := m.shard.Index().Lookup(topic); t != nil {
		return t.Find(id)
	}
	return nil
}
