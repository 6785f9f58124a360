package sql92

// This file rejects expressions that are grammatical but that the constructors of Java's expression
// classes reject (org.apache.rocketmq.filter.expression).

// boolean ensures that o is a valid operand of AND, OR and NOT. It casts a bare property name and
// rejects other non-boolean values.
func (p *parser) boolean(o *operand) *Error {
	switch o.class {
	case classBoolean, classTruth:
		return nil
	case classProperty:
		p.emit(opCast, 0)
		*o = operand{class: classBoolean, at: o.at}
		return nil
	}
	return p.fail(o.at, "expected a condition that is true or false")
}

// checkOrdered checks that o is a valid operand of <, <=, > and >=: a number, a property or a
// negated value.
func (p *parser) checkOrdered(o *operand) *Error {
	if o.class == classConstant && o.value.typ != typText || o.class == classProperty || o.class == classOther {
		return nil
	}
	return p.fail(o.at, "only numbers and properties can be compared with <, <=, >, >= and BETWEEN")
}

// checkEqual checks the operands of = and <>. Neither may be NULL, and a boolean literal on the
// left cannot be compared with a string or numeric literal.
func (p *parser) checkEqual(left, right *operand) *Error {
	for _, o := range []*operand{left, right} {
		if o.class == classTruth && o.value.typ == typNull {
			return p.fail(o.at, "NULL cannot be compared: write IS NULL")
		}
	}
	if left.class == classTruth && right.class == classConstant {
		return p.fail(right.at, "a boolean cannot be compared with a string or a number")
	}
	return nil
}

// checkBounds checks the operands of BETWEEN. Literal bounds must be in ascending order, except for
// NOT BETWEEN.
func (p *parser) checkBounds(left, low, high *operand, not bool) *Error {
	for _, o := range []*operand{left, low, high} {
		if err := p.checkOrdered(o); err != nil {
			return err
		}
	}
	if not || low.class != classConstant || high.class != classConstant {
		return nil
	}
	if n, ok := order(opLess, &low.value, &high.value); ok && n > 0 {
		return p.fail(low.at, "the lower bound is greater than the upper bound")
	}
	return nil
}
