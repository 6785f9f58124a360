package metrics

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// TestScrapeOfManyTopics checks that with many busy topics a scrape has one size histogram per message type, covering
// all messages. Per-topic histograms are included only on request.
func TestScrapeOfManyTopics(t *testing.T) {
	topics := testenv.Size(maxSizedTopics+500, 12_500, 12_500)
	o := example()
	source := o.Source.(*fakeSource)
	source.topics, source.sizes = nil, map[string]sizes{}
	for i := range topics {
		name := fmt.Sprintf("a-topic-of-a-service-%05d", i)
		source.topics = append(source.topics, inspect.Topic{Name: name, MessagesIn: 3, BytesIn: 300})
		source.sizes[name] = sizes{2, 0, 1}
	}
	m, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	scrape := func(target string) string {
		w := httptest.NewRecorder()
		m.Handler().ServeHTTP(w, httptest.NewRequest("GET", target, nil))
		return w.Body.String()
	}
	text := scrape("/metrics")
	if n := strings.Count(text, "rocketmq_message_size_count{"); n != 1 ||
		!strings.Contains(text, fmt.Sprintf(`topic="_all"} %d`, 3*topics)) {
		t.Errorf("%d size histograms, want one that covers all messages", n)
	}
	all := scrape("/metrics?sizes=topics")
	if n := strings.Count(all, "rocketmq_message_size_count{"); n != topics {
		t.Errorf("%d size histograms with sizes=topics", n)
	}
	if len(text) > topics*(6<<20/12_500) || len(all) < 2*len(text) {
		t.Errorf("a scrape of %d topics has %d bytes, with each topic's sizes %d", topics, len(text), len(all))
	}
}
