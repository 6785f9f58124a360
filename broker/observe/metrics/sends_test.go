package metrics

import "testing"

func TestSends(t *testing.T) {
	var r RPCLatency
	for _, x := range []struct {
		code, response int32
		micros         int64
	}{{310, 0, 100_000}, {310, 0, 100_001}, {10, 2, 50}, {GRPCSend, 50002, 10}, {320, 17, 2_000_000},
		{11, 2, 5_000_000}} {
		r.Observe(x.code, x.response, x.micros, false)
	}
	all, bad, slow := r.Sends(func(response string) bool {
		return response == "system_busy" ||
			response == "ha_not_available"
	})
	if all != 5 || bad != 2 || slow != 2 {
		t.Errorf("%d sends, %d failed, %d slow; want 5, 2, 2", all, bad, slow)
	}
}

func TestObserveAll(t *testing.T) {
	var r RPCLatency
	r.ObserveAll(310, 0, 200_000, false, 7)
	all, _, slow := r.Sends(func(string) bool { return false })
	if micros := r.find(310, 0, false).micros.Load(); all != 7 || slow != 7 || micros != 1_400_000 {
		t.Errorf("%d sends, %d slow, %d µs; want 7, 7, 1400000", all, slow, micros)
	}
}
