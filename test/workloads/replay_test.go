package workloads

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
)

const bucketLength = 5 * time.Second

// simulatedOutage is how long the node is away in a simulated restart.
const simulatedOutage = 3 * bucketLength

// TestReplay feeds each recording to the diagnosis, as it was recorded and with one more restart at various times.
func TestReplay(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.jsonl.gz")
	if len(files) == 0 {
		t.Fatal("there are no recordings")
	}
	var texts textBook
	defer texts.write(t)
	defer texts.checkPhrases(t)
	for _, file := range files {
		batch := strings.TrimSuffix(filepath.Base(file), ".jsonl.gz")
		t.Run(batch, func(t *testing.T) {
			recording, codes := readRecording(t, file), readCodes(t, batch)
			truth := NewTruth(recording.Events)
			t.Run("as recorded", func(t *testing.T) {
				observations, sent := replay(t, recording, truth.restarts, false)
				texts.check(t, truth, sent)
				score := truth.Score(observations, codes, detectionLimit)
				if testing.Verbose() {
					t.Logf("\n%s", truth.Table(observations))
				}
				requireStandard(t, score)
			})
			// These fall before the incidents, while they begin, while they are detected, and afterwards.
			for _, seconds := range []int64{90, 170, 215, 260, 310, 390} {
				t.Run(fmt.Sprintf("restart at %ds", seconds), func(t *testing.T) {
					at := truth.traffic + 1000*seconds
					outages := append(slices.Clone(truth.restarts), span{at, at + simulatedOutage.Milliseconds()})
					observations, sent := replay(t, recording, outages, false)
					new(textBook).check(t, truth, sent)
					score := truth.Score(observations, codes, detectionLimit+simulatedOutage)
					// A restart can hide successes, so the evidence of an outage may have to build up a second time.
					score.Unnotified = truth.Score(observations, codes, 2*detectionLimit).Unnotified
					requireStandard(t, score)
				})
			}
		})
	}
}

// TestRestartsRepeatNoNotification stops or kills the node once more in each recording, at many times. No scenario may then
// get more notifications of a severity than it did without that restart.
func TestRestartsRepeatNoNotification(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.jsonl.gz")
	for _, file := range files {
		recording := readRecording(t, file)
		truth := NewTruth(recording.Events)
		count := func(outages []span, killed bool) map[string]int {
			counts := map[string]int{}
			_, sent := replay(t, recording, outages, killed)
			for _, n := range sent {
				if n.alert.State == engine.Firing {
					counts[n.scenario(truth).Name+", "+string(n.alert.Severity())]++
				}
			}
			return counts
		}
		want := count(truth.restarts, false)
		for i, seconds := range []int64{255, 285, 300, 345, 375, 410, 520, 560} {
			at, killed := truth.traffic+1000*seconds, i%4 != 0
			for key, got := range count(append(slices.Clone(truth.restarts), span{at, at + simulatedOutage.Milliseconds()}), killed) {
				if got > max(1, want[key]) {
					t.Errorf("%s: %d notifications after a restart at %d s (killed: %v), want %d", key, got, seconds, killed, want[key])
				}
			}
		}
	}
}

func requireStandard(t *testing.T, score *Score) {
	t.Helper()
	t.Logf("\n%v", score)
	for _, failure := range score.Failures() {
		t.Error(failure)
	}
	if score.Claims[Unchecked] > score.Claims[True]/20 {
		t.Errorf("too many claims could not be checked: %v", score.Unchecked)
	}
}

func readRecording(t *testing.T, name string) *Recording {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := ReadRecording(f)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return r
}

// readCodes returns the codes of a batch. A new batch has none.
func readCodes(t *testing.T, batch string) Codes {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", batch+".codes"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return ParseCodes(string(text))
}

func TestRecordingRoundTrip(t *testing.T) {
	want := &Recording{Brokers: []string{"broker-a"}, Buckets: []Bucket{{EndMicros: 5_000_000}}, Events: shop().events}
	var file bytes.Buffer
	if err := want.Write(&file); err != nil {
		t.Fatal(err)
	}
	got, err := ReadRecording(&file)
	if err != nil {
		t.Fatal(err)
	}
	count := func(events []Event) map[Event]int {
		counts := map[Event]int{}
		for _, e := range events {
			counts[e]++
		}
		return counts
	}
	if !reflect.DeepEqual(count(got.Events), count(want.Events)) {
		t.Error("the events changed")
	}
	if !reflect.DeepEqual(got.Buckets, want.Buckets) || !slices.Equal(got.Brokers, want.Brokers) {
		t.Errorf("got the buckets %v of %v", got.Buckets, got.Brokers)
	}
}
