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
	"unsafe"
)

const depthMax = 150

// encoder writes a value as JSON from which decoder restores an equal value, or else it panics.
// json.Marshal would silently leave out unexported fields, and the types of values in interfaces.
type encoder struct {
	what string
	out  []byte
	// path has the names and indexes that lead to the current value.
	path []any
	// seen has the maps and structs written so far. It is nil if they may be shared.
	seen map[reference]bool
}

type reference struct {
	address unsafe.Pointer
	to      reflect.Type
}

// encode returns the JSON of a value. Pass a pointer to an interface to get its "type" too.
func encode(value any, what string) json.RawMessage {
	e := encoder{what: what}
	e.value(reflect.ValueOf(value))
	return e.out
}

// encodeState also refuses sharing. A message or a record is a copy by design.
func encodeState(state Handlers) json.RawMessage {
	e := encoder{what: "the state", seen: map[reference]bool{}}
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
	case kind == reflect.Interface:
		e.dynamic(value.Elem())
	case kind == reflect.Pointer:
		e.requireUnshared(value)
		e.value(value.Elem())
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
			e.child(field.name, inner)
		}
	}
	e.write("}")
}

func (e *encoder) list(value reflect.Value) {
	e.write("[")
	for i := range value.Len() {
		e.separate()
		e.child(i, value.Index(i))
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
	if keyKind == reflect.Pointer {
		e.fail("has pointers as keys, and a restored pointer has another address: use a name, a number or a struct")
	}
	entries := make([]entry, 0, value.Len())
	for iterator := value.MapRange(); iterator.Next(); {
		start := len(e.out)
		e.value(iterator.Key())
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
		e.child(entry.key, entry.value)
		e.write(after)
	}
	e.write(end)
}

// requireUnshared refuses a second reference to a map or a struct, because each would be restored as a separate copy.
func (e *encoder) requireUnshared(value reflect.Value) {
	target := value.Type().Elem()
	if e.seen == nil || value.Kind() == reflect.Pointer && (target.Kind() != reflect.Struct || target.Size() == 0) {
		return
	}
	shared := reference{value.UnsafePointer(), value.Type()}
	if e.seen[shared] {
		e.fail("is the same %v as another part of the state, but the next event would get two copies: "+
			"keep it in one place, or use coterie.Clone", value.Type())
	}
	e.seen[shared] = true
}

func (e *encoder) child(step any, value reflect.Value) {
	if len(e.path) == depthMax {
		e.path = e.path[:4]
		e.fail("contains itself, or is nested more than %d levels deep", depthMax)
	}
	e.path = append(e.path, step)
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
		switch step := step.(type) {
		case string:
			place += "." + step
		case int:
			place += fmt.Sprintf("[%d]", step)
		default:
			place += fmt.Sprintf("[%s]", step)
		}
	}
	if place != "" {
		place = strings.TrimPrefix(place, ".") + " in "
	}
	fail("%s%s %s", place, e.what, fmt.Sprintf(format, arguments...))
}
