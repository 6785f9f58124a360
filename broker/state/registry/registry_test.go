package registry

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"
)

func put(kind, name, spec string, ifVersion ...uint64) Edit {
	e := Edit{Kind: kind, Name: name, Spec: json.RawMessage(spec)}
	if len(ifVersion) > 0 {
		e.IfVersion = &ifVersion[0]
	}
	return e
}

func apply(s *State, by string, edits ...Edit) (*State, error) {
	return s.Apply(&Change{By: by, Edits: edits}, time.UnixMilli(1_800_000_000_000))
}

func sample(t testing.TB) *State {
	s, err := apply(&State{}, "ann", put("rule", "b", `{"n": "<1>"}`, 0), put("rule", "a", `1`), put("rules", "a", `2`))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestApply(t *testing.T) {
	s := sample(t)
	if list := s.List("rule"); len(list) != 2 || list[0].Name != "a" || list[1].ChangedBy != "ann" {
		t.Errorf("got rules %+v", list)
	}
	next, err := apply(s, "bo", put("rule", "a", ``, 1), put("rule", "b", `3`, 1))
	if err != nil {
		t.Fatal(err)
	}
	if b, _ := next.Get("rule", "b"); len(next.Objects) != 2 || b.Version != 2 || b.ChangedBy != "bo" {
		t.Errorf("got %+v", next)
	}
	if !reflect.DeepEqual(s, sample(t)) {
		t.Error("Apply modified its receiver")
	}
}

func TestRepeatedChangeHasNoEffect(t *testing.T) {
	b, err := sample(t).Encode()
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(b)
	if err != nil || !reflect.DeepEqual(s, sample(t)) {
		t.Fatalf("got %+v, %v after encoding", s, err)
	}
	if next, err := apply(s, "ann", put("rule", "b", `{"n":"<1>"}`, 0), put("rule", "gone", ``, 7)); next != s {
		t.Errorf("got %+v, %v, want the same state", next, err)
	}
}

func TestRejectedChanges(t *testing.T) {
	for _, c := range []struct {
		edit     Edit
		want     string
		conflict bool
	}{
		{put("rule", "a", `5`, 0), `rule "a" already exists`, true},
		{put("rule", "a", `5`, 9), "was changed by ann at 2027-01-15T08:00:00Z", true},
		{put("rule", "c", `5`, 1), "has been deleted", true},
		{put("rule", "new", `6`), "appears twice", false},
		{put("rule", "", `5`), "has 0 bytes", false},
		{put("rule", "c", `{`), "unexpected end", false},
		{put("rule", "c", strings.Repeat("1", MaxSpecBytes+1)), "the limit is 65536", false},
	} {
		var conflict *ConflictError
		next, err := apply(sample(t), "bo", put("rule", "new", `5`), c.edit)
		if next != nil || err == nil || !strings.Contains(err.Error(), c.want) || errors.As(err, &conflict) != c.conflict {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	b, _ := sample(f).Encode()
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Parse(b)
		if err != nil {
			return
		}
		for _, o := range s.Objects {
			if _, ok := s.Get(o.Kind, o.Name); !ok {
				t.Errorf("%s %q is listed but not found", o.Kind, o.Name)
			}
		}
	})
}
