package journey

import "slices"

// An OtherForm is a message that has a journey's value with another prefix.
type OtherForm struct {
	ID, Topic string
	Value     string // empty if only the hash of a business ID is known
	Field     string // empty for a key
	Via       string // the step with which a flow connects the message
}

// MarkOtherForms labels the stops of some messages as inferred, with one note for each topic and form. isComplete reports whether the
// search for them has finished.
func (j *Journey) MarkOtherForms(all []OtherForm, isComplete bool) {
	noted := map[OtherForm]int{} // the index of each note
	for _, f := range all {
		for i := range j.Stops {
			if s := &j.Stops[i]; s.ID == f.ID {
				s.OtherForm, s.Field = true, f.Field
			}
		}
		kind := OtherForm{Topic: f.Topic, Value: f.Value, Field: f.Field}
		if _, isNoted := noted[kind]; !isNoted {
			noted[kind] = len(j.Notes)
			j.note("other-form", nil, "topic", f.Topic, "via", f.Via, "shown", f.phrase(), "value", f.Value, "field", f.Field)
		}
		n := &j.Notes[noted[kind]]
		n.IDs = append(slices.Clip(n.IDs), f.ID)
	}
	if !isComplete {
		j.note("forms-unchecked", []string{})
	}
}

func (f *OtherForm) phrase() string {
	switch {
	case f.Field == "":
		return "phrase.form-key"
	case f.Value == "":
		return "phrase.form-unknown"
	}
	return "phrase.form-id"
}
