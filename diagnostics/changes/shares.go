package changes

import "math"

// A Share counts the members of a total that have some property, such as the messages with an error.
type Share struct{ Part, Total float64 }

func (s Share) plus(other Share) Share { return Share{s.Part + other.Part, s.Total + other.Total} }

// LogLikelihood returns the logarithm of the probability of the counts, if each member has the property with the same probability.
func (s Share) LogLikelihood() float64 {
	if s.Part <= 0 || s.Part >= s.Total {
		return 0
	}
	rest := s.Total - s.Part
	return s.Part*math.Log(s.Part/s.Total) + rest*math.Log(rest/s.Total)
}

// Surprise returns the G statistic for two shares being different. Chance exceeds 9 about once in 400 comparisons.
func Surprise(a, b Share) float64 {
	return 2 * (a.LogLikelihood() + b.LogLikelihood() - a.plus(b).LogLikelihood())
}

// A Split divides a series of shares in two.
type Split struct {
	At            int // the index of the first element after it
	Before, After Share
	Surprise      float64
}

// BestSplit returns the split that best explains a series of n shares as two different ones, or the zero Split if none is eligible.
// eligible sees every split of a series in which some member has the property, from the first to the last.
func BestSplit(n int, share func(i int) Share, eligible func(*Split) bool) (best Split) {
	var x Split
	for i := range n {
		x.After = x.After.plus(share(i))
	}
	if x.After.Part == 0 {
		return best
	}
	for x.At = range n {
		x.Surprise = Surprise(x.Before, x.After)
		if eligible(&x) && x.Surprise > best.Surprise {
			best = x
		}
		next := share(x.At)
		x.Before = x.Before.plus(next)
		x.After = x.After.plus(Share{-next.Part, -next.Total})
	}
	return best
}
