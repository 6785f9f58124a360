// Package sql92 implements RocketMQ's SQL92 message filter. An expression is compiled once, to a
// program for a small stack machine, and then evaluated directly on the encoded properties of each
// message. The grammar is:
//
//	expr    = and { OR and }
//	and     = equal { AND equal }
//	equal   = compare { (=|<>) compare | IS [NOT] NULL }
//	compare = unary { (>|>=|<|<=) unary | [NOT] BETWEEN unary AND unary | [NOT] IN ('a', …)
//	          | [NOT] (CONTAINS|STARTSWITH|ENDSWITH) 'a' }
//	unary   = (+|-|NOT) unary | literal | name | ( expr )
//
// Evaluation uses three-valued logic, and a message matches only if the Outcome is Yes.
//
// # Types and comparisons
//
// The rules follow org.apache.rocketmq.filter.expression.ComparisonExpression. A property is either
// a string or absent. A literal is a string, a 32-bit integer (64-bit if it does not fit), a double
// or a boolean.
//   - A string compared with another type is parsed strictly as that type. `a > 5` fails if a is
//     "5.5" or "3000000000", because 5 is a 32-bit integer. A literal such as 5.0 or 5000000000
//     selects a wider type.
//   - A failure ends the whole evaluation, even inside OR.
//   - Two strings are ordered as doubles, never lexically.
//   - `a = b` is true if both are absent. `a = 1` is unknown if a is absent.
//   - A bare name is false if the property is present, and -name is unknown.
//   - NOT CONTAINS is false for an absent property.
//
// # Differences from Java
//
// The Java parser stops at the first token that it cannot use; here, trailing input is an error.
// `0L` is accepted as 0, and a line comment may end at the end of the input. Expressions that
// exceed MaxLength, MaxDepth or MaxNames are rejected. testdata/java.txt records the results of the
// Java filter in RocketMQ 5.5.0 for generated expressions.
//
// # Resource use
//
// Compile takes time and memory linear in the length of the expression. Eval is limited to Budget
// steps and does not allocate once its Scratch has grown. Neither panics on any input. Compiled
// filters are never stored in the log or in a checkpoint.
package sql92
