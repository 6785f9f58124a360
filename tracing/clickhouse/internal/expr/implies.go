package expr

import (
	"maps"
	"slices"
)

// A shape describes a condition by the values that it allows in text columns. A matching row fits at least one of the boxes.
type shape struct {
	boxes []box
	exact bool // every row that fits a box matches
}

// A box has a set of values for some columns.
type box map[string]values

// values is a list, or everything but that list.
type values struct {
	list   []string
	except bool
}

// maxBoxes limits the boxes of a conjunction, whose numbers multiply.
const maxBoxes = 64

// Implies reports whether every row that matches c is known to match another condition. Only Is, In and their combinations can be implied.
func (c Bool) Implies(other Bool) bool {
	wider := other.describe()
	return wider.exact && !slices.ContainsFunc(c.describe().boxes, func(b box) bool { return !slices.ContainsFunc(wider.boxes, b.within) })
}

func (c Bool) describe() shape {
	if c.shape == nil {
		return shape{boxes: []box{{}}, exact: c.SQL == True.SQL}
	}
	return c.shape()
}

// among adds to a condition that it matches exactly some values of t.
func (t Text) among(c Bool, v values) Bool {
	if t.column != "" {
		c.shape = func() shape { return shape{[]box{{t.column: v}}, true} }
	}
	return c
}

func shapeOfOr(terms []Bool) shape {
	union := shape{exact: true}
	for _, term := range terms {
		s := term.describe()
		union.boxes, union.exact = append(union.boxes, s.boxes...), union.exact && s.exact
	}
	return union
}

func shapeOfAnd(terms []Bool) shape {
	all := True.describe()
	for _, term := range terms {
		s := term.describe()
		if len(all.boxes)*len(s.boxes) > maxBoxes {
			all.exact = false
			continue
		}
		product := shape{exact: all.exact && s.exact}
		for _, a := range all.boxes {
			for _, b := range s.boxes {
				product.boxes = append(product.boxes, a.intersect(b))
			}
		}
		all = product
	}
	return all
}

func shapeOfNot(c Bool) shape {
	if s := c.describe(); s.exact && len(s.boxes) == 1 && len(s.boxes[0]) == 1 {
		for column, v := range s.boxes[0] {
			return shape{[]box{{column: {v.list, !v.except}}}, true}
		}
	}
	return shape{boxes: []box{{}}}
}

func (b box) intersect(other box) box {
	both := maps.Clone(b)
	for column, v := range other {
		both[column] = b.of(column).intersect(v)
	}
	return both
}

func (b box) of(column string) values {
	if v, limited := b[column]; limited {
		return v
	}
	return values{except: true}
}

func (b box) within(other box) bool {
	for column, v := range other {
		outside := b.of(column).intersect(values{v.list, !v.except})
		if outside.except || len(outside.list) > 0 {
			return false
		}
	}
	return true
}

func (v values) intersect(other values) values {
	switch {
	case v.except && other.except:
		return values{slices.Concat(v.list, other.list), true}
	case v.except:
		return other.intersect(v)
	}
	listed := member(other.list)
	return values{list: slices.DeleteFunc(slices.Clone(v.list), func(s string) bool { return listed(s) == other.except })}
}
