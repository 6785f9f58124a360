package changes

import "testing"

func TestJoinNamesAConsumerWhoseNameIsAPrefixOfAnother(t *testing.T) {
	c := Change{Kind: Joined, Client: "billing-10", Count: 1}
	c.join(&Change{Kind: Joined, Client: "billing-1", Count: 1})
	if got, want := c.Detail[detailClients], "billing-10, billing-1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
