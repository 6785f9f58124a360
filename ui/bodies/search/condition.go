package search

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/interpreter"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/bodies"
)

// MaxConditionBytes limits the length of a condition.
const MaxConditionBytes = 4096

// maxCost limits the work of evaluating a condition for one message, in CEL's units of about one operation.
const maxCost = 1_000_000

var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(
		cel.Variable("body", cel.DynType),
		cel.Variable("text", cel.StringType),
		cel.Variable("properties", cel.MapType(cel.StringType, cel.StringType)),
		cel.Variable("tag", cel.StringType),
		cel.Variable("keys", cel.ListType(cel.StringType)),
		cel.CrossTypeNumericComparisons(true), cel.ParserExpressionSizeLimit(MaxConditionBytes),
		cel.ASTValidators(cel.ValidateRegexLiterals()),
	)
})

// compileCondition compiles a CEL expression over the variables of a subject.
func compileCondition(source string) (cel.Program, error) {
	env, err := environment()
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(source)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fmt.Errorf("line %d, column %d: %s", max(1, first.Location.Line()), max(1, first.Location.Column()+1),
			strings.TrimSuffix(first.Message, " (in container '')"))
	}
	if t := ast.OutputType(); !t.IsExactType(cel.BoolType) && !t.IsExactType(cel.DynType) {
		return nil, fmt.Errorf("the condition has the type %s: it must be true or false", t)
	}
	return env.Program(ast, cel.CostLimit(maxCost), cel.InterruptCheckFrequency(100),
		cel.OptimizeRegex(interpreter.MatchesRegexOptimization))
}

// A subject provides one message's variables to a condition. It computes only those that the condition uses.
type subject struct {
	v        message.View
	body     *bodies.Body
	encoding *charset.Encoding

	values   map[string]any
	usedBody bool // whether the condition used the body or its text
	notJSON  bool // whether it used the fields of a body that has none
}

// Parent implements cel.Activation.
func (s *subject) Parent() cel.Activation { return nil }

// ResolveName implements cel.Activation.
func (s *subject) ResolveName(name string) (any, bool) {
	value, ok := s.values[name]
	if ok {
		return value, true
	}
	switch run := s.v.Properties(); name {
	case "body":
		s.usedBody = true
		if value, ok = parseJSON(textOf(s.body, s.encoding)); !ok || s.body.Truncated || s.body.Err != nil {
			s.notJSON, value = true, types.NewErr("the body is not JSON")
		}
	case "text":
		s.usedBody, value = true, strings.ToValidUTF8(string(textOf(s.body, s.encoding)), "\uFFFD")
	case "properties":
		value = message.PropertyMap(run)
	case "tag":
		value = string(message.Property(run, message.PropTags))
	case "keys":
		value = slices.AppendSeq([]string{}, message.Keys(string(message.Property(run, message.PropKeys))))
	default:
		return nil, false
	}
	s.values[name] = value
	return value, true
}

// decoded returns the JSON form of a Protobuf body, and any other body as it is.
func decoded(b *bodies.Body) []byte {
	if b.Type != "" {
		return b.Text
	}
	return b.Plain
}

// parseJSON parses one JSON value. Integers stay exact, because IDs often have more digits than a float64 holds.
func parseJSON(b []byte) (value any, ok bool) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if d.Decode(&value) != nil || len(bytes.TrimSpace(b[d.InputOffset():])) > 0 {
		return nil, false
	}
	return withNumbers(value), true
}

// withNumbers replaces each json.Number in value with an int64, a uint64 or a float64.
func withNumbers(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			v[name] = withNumbers(field)
		}
	case []any:
		for i, element := range v {
			v[i] = withNumbers(element)
		}
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n
		}
		if n, err := strconv.ParseUint(string(v), 10, 64); err == nil {
			return n
		}
		f, _ := v.Float64() // ±Inf if it is out of range
		return f
	}
	return value
}

// evaluate reports whether a message meets a condition.
func evaluate(ctx context.Context, condition cel.Program, s *subject) (bool, error) {
	result, _, err := condition.ContextEval(ctx, s)
	if err != nil {
		return false, err
	}
	matches, ok := result.(types.Bool)
	if !ok {
		return false, errors.New("the result has the type " + result.Type().TypeName() + ": it must be true or false")
	}
	return bool(matches), nil
}

// missingField returns the name of the field or property whose absence caused err. CEL has no error type for this.
func missingField(err error) (name string, ok bool) {
	return strings.CutPrefix(err.Error(), "no such key: ")
}
