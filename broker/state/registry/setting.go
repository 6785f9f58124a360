package registry

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// Setting is the name of the meta group's setting that holds the whole registry as long as a replica cannot apply
// deltas. Nodes of those versions also exchange the registry in this form.
const Setting = "registry"

const (
	settingFormat  = 1
	maxSettingJSON = 32 << 20
	// maxSettingBytes fits in a log command after Base64. The last part of it is reserved for the urgent kinds.
	maxSettingBytes = 767 << 10
	settingReserve  = 64 << 10
)

type setting struct {
	Format  int      `json:"format"`
	Version uint64   `json:"version"`
	Objects []Object `json:"objects"`
}

// EncodeSetting returns the state as gzip-compressed JSON.
func (s *State) EncodeSetting() ([]byte, error) {
	var size int64
	for _, u := range s.Usage() {
		if u.Team == "" || u.Team == AllTeams {
			size += u.Bytes
		}
	}
	if size > 2*maxSettingJSON { // do not spend seconds on a result that cannot fit
		return nil, tooLargeForSetting(size, maxSettingJSON)
	}
	plain, err := json.Marshal(setting{settingFormat, s.Version, s.All()})
	if err != nil {
		return nil, err
	}
	if len(plain) > maxSettingJSON {
		return nil, tooLargeForSetting(int64(len(plain)), maxSettingJSON)
	}
	var b bytes.Buffer
	// Go 1.27's default level compresses less, so values that earlier releases accepted could exceed the size limit.
	z, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // only an invalid level fails
	_, _ = z.Write(plain)                                 // writes to a bytes.Buffer do not fail
	_ = z.Close()
	return b.Bytes(), nil
}

// SettingAfter returns the value of the setting after a delta. The error is a *BudgetError if the value does not fit.
func (s *State) SettingAfter(d *Delta) ([]byte, error) {
	limit := maxSettingBytes
	if slices.ContainsFunc(d.Objects, func(o Object) bool { return len(o.Spec) > 0 && !slices.Contains(urgent, o.Kind) }) {
		limit -= settingReserve
	}
	b, err := s.After(d).EncodeSetting()
	if err == nil && len(b) > limit {
		return nil, tooLargeForSetting(int64(len(b)), limit)
	}
	return b, err
}

func tooLargeForSetting(size int64, limit int) error {
	return &BudgetError{fmt.Sprintf("all stored objects together would take %d bytes, and the limit of the old format "+
		"is %d", size, limit)}
}

// ParseSetting decodes the result of EncodeSetting. Empty input is the empty state.
func ParseSetting(b []byte) (*State, error) {
	if len(b) == 0 {
		return &State{}, nil
	}
	var e setting
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(z, maxSettingJSON)).Decode(&e)
	}
	if err != nil {
		return nil, fmt.Errorf("decode the registry: %w", err)
	}
	if e.Format != settingFormat {
		return nil, fmt.Errorf("the registry's setting has format %d, but this release supports only %d", e.Format,
			settingFormat)
	}
	return Of(e.Version, e.Objects...), nil
}
