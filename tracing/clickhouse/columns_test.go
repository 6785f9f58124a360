package clickhouse

import (
	"fmt"
	"strconv"
	"testing"
)

// Dictionary keys widen at 256 and 65,536 entries. All cases reuse one block, as the shipper does.
func TestDictionaryKeyWidths(t *testing.T) {
	s := openPooled(t)
	b := s.NewBlock()
	for _, words := range []int{1, 255, 256, 257, 65_535, 65_536, 65_537, 2} {
		topic, rows := fmt.Sprint("words-", words), words+300
		b.Reset()
		m := testMessage(0)
		m.Topic = topic
		for i := range rows {
			m.QueueOffset = int64(i)
			m.Tag = strconv.Itoa(i % words)
			b.Message(&m)
		}
		if err := s.Write(t.Context(), topic, b); err != nil {
			t.Fatal(err)
		}
		right := count(t, s, "SELECT count() FROM "+s.o.Database+".messages WHERE topic = {topic:String}"+
			" AND tag = toString(modulo(queue_offset, {words:Int64}))", arg("topic", topic), arg("words", words))
		if right != uint64(rows) {
			t.Errorf("%d tags: only %d of %d rows have the right tag", words, right, rows)
		}
	}
}
