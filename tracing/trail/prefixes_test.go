package trail

import (
	"slices"
	"testing"
)

func TestTheFormsOfAValueHaveOneStem(t *testing.T) {
	h, _ := NewIDHasher([]byte("0123456789abcdef"))
	stems := []string{"5", "123", "2027-a7", "abcdefab-12cd-4abc-8def-0123456789ab", "ab0123456789abcdef0123456789abcd"}
	for _, prefix := range []string{"PAY_", "ORD", "refund:SO", "v2:", "订单"} {
		for _, stem := range stems {
			shift := h.Hash(prefix+stem) ^ h.Hash(stem)
			if got := StemOf(prefix + stem); got != stem {
				t.Errorf("the stem of %q is %q", prefix+stem, got)
			}
			if shift == 0 || shift&StemMask != 0 || shift != h.Hash(prefix+"77")^h.Hash("77") {
				t.Errorf("%q shifts the hash of %q by %x", prefix, stem, shift)
			}
			if HasLongNumber(stem) && SampleHash(prefix+stem) != SampleHash(stem) {
				t.Errorf("%q and %q are not sampled together", prefix+stem, stem)
			}
		}
	}
}

func TestTheStemOfAValueWithoutDigits(t *testing.T) {
	for value, want := range map[string]string{"PAY_qwerty": "qwerty", "qwerty": "qwerty", "-": "-", "a-": "a-", "": ""} {
		if got := StemOf(value); got != want {
			t.Errorf("the stem of %q is %q", value, got)
		}
	}
}

func TestPrefixChangesAsText(t *testing.T) {
	want := PrefixChanges{{To: "PAY_"}, {From: "id=5%,", To: "~"}, {From: "~a"}, {Shift: 0xfffffff << stemBits}}
	if got, err := ParsePrefixChanges(want.String()); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q: got %v, %v", want, got, err)
	}
	for _, text := range []string{"PAY_", "=", "a=a", "~", "~0", "~ffffffff", "%=a"} {
		if got, err := ParsePrefixChanges(text); err == nil {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

// A larger hash would be read as a mark for messages whose IDs are not indexed.
func TestAPrefixKeepsTheHashWithinItsBits(t *testing.T) {
	h, _ := NewIDHasher(NewIDKey())
	for letter := 'A'; letter <= 'Z'; letter++ {
		if hash := h.Hash(string(letter) + "_20270104"); hash <= 0 || hash >= 1<<HashBits {
			t.Errorf("prefix %c: got %x", letter, hash)
		}
	}
}
