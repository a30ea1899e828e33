package coterie

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

const depthMax = 150

// backPointer stands for a pointer to the state, inside that state.
const backPointer = "$this"

// encoder writes a value as JSON from which decoder restores an equal value, or else it panics.
// json.Marshal would silently leave out unexported fields, and the types of values in interfaces.
type encoder struct {
	what string
	out  []byte
	// path has the names and indexes that lead to the current value.
	path []step
	// state is nil for a message or a record, which is a copy by design and may share its parts.
	state Handlers
	// references has the memory of the state's pointers and maps so far, and arrays that of its slices.
	references, arrays []region
	isInKey            bool
}

// step is a field's name, a map's key as JSON, or else an index.
type step struct {
	name  string
	key   []byte
	index int
}

type region struct {
	start, end uintptr
	isScalar   bool
}

// encode returns the JSON of a value. Pass a pointer to an interface to get its "type" too.
func encode(value any, what string) json.RawMessage {
	e := encoder{what: what}
	e.value(reflect.ValueOf(value))
	return e.out
}

func encodeState(state Handlers) json.RawMessage {
	e := encoder{what: "the state", state: state, out: make([]byte, 0, 4096)}
	e.value(reflect.ValueOf(state))
	return e.out
}

func (e *encoder) value(value reflect.Value) {
	switch kind := value.Kind(); {
	case kind == reflect.Invalid:
		e.write("null")
	case kind == reflect.Bool:
		e.out = strconv.AppendBool(e.out, value.Bool())
	case value.CanInt():
		e.out = strconv.AppendInt(e.out, value.Int(), 10)
	case value.CanUint():
		e.out = strconv.AppendUint(e.out, value.Uint(), 10)
	case value.CanFloat():
		e.marshal(value.Float())
	case kind == reflect.String:
		e.string(value.String())
	case kind == reflect.Struct:
		e.object(value, "")
	case kind == reflect.Array:
		e.list(value)
	case kind != reflect.Interface && kind != reflect.Pointer && kind != reflect.Map && kind != reflect.Slice:
		e.fail("has the type %v, which cannot be saved: use structs, maps, slices, strings, numbers and booleans", value.Type())
	case value.IsNil():
		e.write("null")
	case e.isBackPointer(value):
		e.string(backPointer)
	case kind == reflect.Interface:
		e.dynamic(value.Elem())
	case kind == reflect.Pointer:
		e.requireUnshared(value)
		start := len(e.out)
		if e.value(value.Elem()); string(e.out[start:]) == "null" {
			e.fail("points to nil, and would come back as nil itself: use make, or no pointer")
		}
	case kind == reflect.Map:
		e.requireUnshared(value)
		e.table(value)
	case value.Type().Elem().Kind() == reflect.Uint8 && utf8.Valid(value.Bytes()):
		e.string(string(value.Bytes()))
	default:
		e.list(value)
	}
}

// dynamic writes the value of an interface, so that its type can be restored.
func (e *encoder) dynamic(value reflect.Value) {
	switch value.Type() {
	case reflect.TypeFor[string](), reflect.TypeFor[int](), reflect.TypeFor[bool]():
		if value.Interface() == backPointer {
			e.fail("is the string %q in an interface, which is reserved: wrap it in a struct", backPointer)
		}
		e.value(value)
		return
	}
	name, isRegistered := namesByType[value.Type()]
	isPointer := value.Kind() == reflect.Pointer
	switch {
	case isPointer && namesByType[value.Type().Elem()] != "":
		e.fail("is a %v, but the registered type is %v: remove the &", value.Type(), value.Type().Elem())
	case isPointer && value.IsNil():
		e.fail("is a nil %v in an interface: use nil itself", value.Type())
	case reflect.Indirect(value).Kind() != reflect.Struct:
		e.fail("is a %v in an interface, which can hold only a string, an int, a bool or a registered struct", value.Type())
	case !isRegistered:
		e.fail("is a %v, which is not registered: add it to coterie.Register", value.Type())
	case isPointer:
		e.requireUnshared(value)
	}
	e.object(reflect.Indirect(value), name)
}

func (e *encoder) object(value reflect.Value, typeName string) {
	if !value.CanAddr() {
		addressable := reflect.New(value.Type()).Elem()
		addressable.Set(value)
		value = addressable
	}
	e.write("{")
	if typeName != "" {
		e.key("type")
		e.string(typeName)
	}
	for _, field := range fieldsOf(value.Type()) {
		if inner := field.in(value); inner.Type() != nodeType && !(field.omitsZero && inner.IsZero()) {
			e.key(field.name)
			e.child(step{name: field.name}, inner)
		}
	}
	e.write("}")
}

func (e *encoder) list(value reflect.Value) {
	if value.Kind() == reflect.Slice {
		e.requireUnshared(value)
	}
	e.write("[")
	for i := range value.Len() {
		e.separate()
		e.child(step{index: i}, value.Index(i))
	}
	e.write("]")
}

// table writes a map in the order of its keys, so that equal maps have the same JSON.
func (e *encoder) table(value reflect.Value) {
	type entry struct {
		key   []byte
		value reflect.Value
	}
	keyKind := value.Type().Key().Kind()
	entries := make([]entry, 0, value.Len())
	for iterator := value.MapRange(); iterator.Next(); {
		start := len(e.out)
		e.isInKey = true
		e.value(iterator.Key())
		e.isInKey = false
		entries = append(entries, entry{bytes.Clone(e.out[start:]), iterator.Value()})
		e.out = e.out[:start]
	}
	slices.SortFunc(entries, func(a, b entry) int {
		if keyKind == reflect.String {
			return bytes.Compare(a.key, b.key)
		}
		return cmp.Or(len(a.key)-len(b.key), bytes.Compare(a.key, b.key))
	})
	open, before, between, after, end := "[", "[", ",", "]", "]"
	if keyKind == reflect.String {
		open, before, between, after, end = "{", "", ":", "", "}"
	} else if hasObjectKeys(value.Type()) {
		open, before, between, after, end = "{", `"`, `":`, "", "}"
	}
	e.write(open)
	for _, entry := range entries {
		e.separate()
		e.write(before + string(entry.key) + between)
		e.child(step{key: entry.key}, entry.value)
		e.write(after)
	}
	e.write(end)
}

// requireUnshared refuses a second way to the same memory, because each would be restored as a separate copy.
// Two slices, or two pointers to one string or number, are usually meant as copies.
func (e *encoder) requireUnshared(value reflect.Value) {
	if e.isInKey && value.Kind() == reflect.Pointer {
		e.fail("has a pointer in a key, and a restored pointer has another address: use the value itself")
	}
	if e.state == nil {
		return
	}
	target := value.Type().Elem()
	next := region{start: value.Pointer(), end: value.Pointer() + 1}
	if value.Kind() == reflect.Slice {
		next.end = next.start + uintptr(value.Len())*target.Size()
	} else if value.Kind() == reflect.Pointer {
		next.end = next.start + target.Size()
		next.isScalar = target.Kind() == reflect.String || target.Kind() <= reflect.Float64
	}
	overlaps := func(other region) bool {
		return max(next.start, other.start) < min(next.end, other.end) && !(next.isScalar && other.isScalar)
	}
	if slices.ContainsFunc(e.references, overlaps) || value.Kind() == reflect.Pointer && slices.ContainsFunc(e.arrays, overlaps) {
		e.fail("shares its memory with another part of the state, but the next event would get two copies: " +
			"keep it in one place, or use coterie.Clone")
	}
	if value.Kind() == reflect.Slice {
		e.arrays = append(e.arrays, next)
	} else {
		e.references = append(e.references, next)
	}
}

// isBackPointer reports whether a part of the state points to the whole.
func (e *encoder) isBackPointer(value reflect.Value) bool {
	if value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	return len(e.path) > 0 && !e.isInKey && value.Kind() == reflect.Pointer && value.Interface() == e.state
}

func (e *encoder) child(next step, value reflect.Value) {
	if len(e.path) == depthMax {
		e.path = e.path[:4]
		e.fail("contains itself, or is nested more than %d levels deep", depthMax)
	}
	e.path = append(e.path, next)
	e.value(value)
	e.path = e.path[:len(e.path)-1]
}

func (e *encoder) key(name string) {
	e.separate()
	e.string(name)
	e.write(":")
}

func (e *encoder) separate() {
	if last := e.out[len(e.out)-1]; last != '{' && last != '[' {
		e.write(",")
	}
}

func (e *encoder) string(text string) {
	if !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }) {
		e.out = append(append(append(e.out, '"'), text...), '"')
	} else if utf8.ValidString(text) {
		e.marshal(text)
	} else {
		e.fail("is not valid UTF-8, so JSON would change it: use []byte, or cut the string between characters")
	}
}

func (e *encoder) marshal(value any) {
	text, err := json.Marshal(value)
	if err != nil {
		e.fail("cannot be saved: %v", err)
	}
	e.out = append(e.out, text...)
}

func (e *encoder) write(text string) {
	e.out = append(e.out, text...)
}

func (e *encoder) fail(format string, arguments ...any) {
	place := ""
	for _, step := range e.path {
		switch {
		case step.name != "":
			place += "." + step.name
		case step.key != nil:
			place += fmt.Sprintf("[%s]", step.key)
		default:
			place += fmt.Sprintf("[%d]", step.index)
		}
	}
	if place != "" {
		place = strings.TrimPrefix(place, ".") + " in "
	}
	fail("%s%s %s", place, e.what, fmt.Sprintf(format, arguments...))
}
