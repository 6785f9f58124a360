package setting

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyATypeChangeThatRejectsProducersWarns(t *testing.T) {
	widened := []string{"NORMAL", "FIFO", "DELAY", "TRANSACTION"}
	for _, from := range MessageTypes {
		for _, to := range MessageTypes {
			old, _ := Topics.With(Topics.Default("t"), Values{"type": from})
			next, _ := Topics.With(old, Values{"type": to})
			harmless := from == to || to == "MIXED" && slices.Contains(widened, from)
			warned := slices.Contains(TopicWarnings(&old, &next, nil), WarnTypeChanges)
			rejected := RejectedProducers([]string{from}, to)
			if warned == harmless || (rejected == "") != harmless {
				t.Errorf("%s to %s: warned = %t, rejected = %q", from, to, warned, rejected)
			}
			onlyGRPC := !harmless && from != "LITE" && to != "LITE"
			if strings.Contains(rejected, "gRPC") != onlyGRPC {
				t.Errorf("%s to %s: rejected = %q", from, to, rejected)
			}
		}
	}
	if got := lostTypes("MIXED", "FIFO"); !slices.Equal(got, []string{"NORMAL", "DELAY", "TRANSACTION"}) {
		t.Errorf("MIXED to FIFO loses %v", got)
	}
}
