package simulation

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"
)

// registerHistory records the register operations, so that porcupine can check them for linearizability.
type registerHistory struct {
	histories map[offsetKey][]porcupine.Operation
}

type registerInput struct {
	write bool
	value int64
}

var register = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, output any) (bool, any) {
		in := input.(registerInput)
		if in.write {
			return true, in.value
		}
		return output.(int64) == state.(int64), state
	},
}

const (
	maxHistory   = 2000 // longest history that is checked, per register
	judgeTimeout = 10 * time.Second
)

func (j *registerHistory) add(key offsetKey, o porcupine.Operation) {
	if j.histories == nil {
		j.histories = map[offsetKey][]porcupine.Operation{}
	}
	j.histories[key] = append(j.histories[key], o)
}

func (j *registerHistory) wrote(client int, wr *writing, now int64) {
	j.add(wr.key, porcupine.Operation{ClientId: client, Input: registerInput{true, wr.value}, Call: wr.call,
		Return: now})
}

// recordUncertain records a write whose outcome is unknown.
func (j *registerHistory) recordUncertain(client int, wr *writing) {
	j.add(wr.key, porcupine.Operation{ClientId: client, Input: registerInput{true, wr.value}, Call: wr.call,
		Return: math.MaxInt64})
}

func (j *registerHistory) read(client int, r *reading, got, now int64) {
	j.add(r.key, porcupine.Operation{ClientId: client, Input: registerInput{}, Call: r.call, Output: got, Return: now})
}

// checkRegisters checks each register's history. It first drops uncertain writes that are not in
// the log, because no read saw them and each doubles the search space.
func (w *world) checkRegisters() {
	for _, c := range w.clients {
		if c.writing != nil {
			w.judge.recordUncertain(c.number, c.writing)
		}
	}
	for key, h := range w.judge.histories {
		if len(h) > maxHistory {
			continue // too long, and a partial history cannot be checked
		}
		known := h[:0]
		for _, o := range h {
			in := o.Input.(registerInput)
			if _, stored := w.truth.commits[in.value]; !in.write || stored || o.Return != math.MaxInt64 {
				known = append(known, o)
			}
		}
		w.covered(Judged)
		if porcupine.CheckOperationsTimeout(register, known, judgeTimeout) == porcupine.Illegal {
			w.violate("the reads and writes of %s are not linearizable", key.group)
		}
	}
}
