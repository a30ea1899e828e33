package coterie

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
)

// decoder turns parsed JSON into typed values. It is the inverse of encoder.
type decoder struct {
	// state is nil unless a state is restored.
	state                Handlers
	ignoresUnknownFields bool
	isReversed           bool
	what                 string
}

// parse keeps numbers as text, because a float64 cannot hold every 64-bit integer.
func parse(text []byte) (data any) {
	parser := json.NewDecoder(bytes.NewReader(text))
	parser.UseNumber()
	if err := parser.Decode(&data); err != nil {
		panic(err)
	}
	return data
}

func (d decoder) decodeInto(pointer any, data any, what string) {
	d.what = what
	d.value(reflect.ValueOf(pointer).Elem(), data)
}

func (d *decoder) value(target reflect.Value, data any) {
	if data == nil {
		return
	}
	if data == backPointer && d.state != nil && reflect.TypeOf(d.state).AssignableTo(target.Type()) {
		target.Set(reflect.ValueOf(d.state))
		return
	}
	switch target.Kind() {
	case reflect.Bool:
		target.SetBool(as[bool](d, target, data))
	case reflect.String:
		target.SetString(as[string](d, target, data))
	case reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		d.value(target.Elem(), data)
	case reflect.Interface:
		d.dynamic(target, data)
	case reflect.Struct:
		d.object(target, as[map[string]any](d, target, data), false)
	case reflect.Map:
		d.table(target, data)
	case reflect.Slice, reflect.Array:
		d.list(target, data)
	default:
		d.number(target, string(as[json.Number](d, target, data)))
	}
}

func (d *decoder) dynamic(target reflect.Value, data any) {
	var value reflect.Value
	switch data := data.(type) {
	case json.Number:
		value = reflect.New(reflect.TypeFor[int]()).Elem()
		d.number(value, string(data))
	case map[string]any:
		name, _ := data["type"].(string)
		registered, ok := typesByName[name]
		if !ok {
			fail("%s has the type '%v': declare a struct with that name in camel case, and add it to coterie.Register", d.what, data["type"])
		}
		value = reflect.New(registered).Elem()
		if registered.Kind() == reflect.Pointer {
			value.Set(reflect.New(registered.Elem()))
		}
		d.object(reflect.Indirect(value), data, true)
	default:
		value = reflect.ValueOf(data)
	}
	if value.Kind() == reflect.Slice || !value.Type().AssignableTo(target.Type()) {
		d.mismatch(target, data)
	}
	target.Set(value)
}

func (d *decoder) object(target reflect.Value, data map[string]any, hasType bool) {
	fields, used := fieldsOf(target.Type()), 0
	if hasType {
		used++
	}
	for _, field := range fields {
		if inner, ok := data[field.name]; ok {
			d.value(field.in(target), inner)
			used++
		} else if inner := field.in(target); inner.Type() == nodeType {
			inner.Set(reflect.ValueOf(current))
		}
	}
	if used == len(data) || d.ignoresUnknownFields {
		return
	}
	var unknown []string
	for name := range data {
		if name != "type" && !slices.ContainsFunc(fields, func(each field) bool { return each.name == name }) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		fail("%s has the field '%s': add it to %v", d.what, slices.Min(unknown), target.Type())
	}
}

func (d *decoder) list(target reflect.Value, data any) {
	isSlice := target.Kind() == reflect.Slice
	if text, ok := data.(string); ok && isSlice && target.Type().Elem().Kind() == reflect.Uint8 {
		target.SetBytes([]byte(text))
		return
	}
	items := as[[]any](d, target, data)
	if isSlice {
		target.Set(reflect.MakeSlice(target.Type(), len(items), len(items)))
	} else if target.Len() != len(items) {
		d.mismatch(target, data)
	}
	for i, item := range items {
		d.value(target.Index(i), item)
	}
}

func (d *decoder) table(target reflect.Value, data any) {
	target.Set(reflect.MakeMap(target.Type()))
	put := func(keyData, valueData any) {
		key, value := reflect.New(target.Type().Key()).Elem(), reflect.New(target.Type().Elem()).Elem()
		d.value(key, keyData)
		d.value(value, valueData)
		target.SetMapIndex(key, value)
	}
	if !hasObjectKeys(target.Type()) {
		for _, item := range as[[]any](d, target, data) {
			pair := as[[]any](d, target, item)
			put(pair[0], pair[1])
		}
		return
	}
	// A small map keeps the order in which it was filled. Alternating that order shows a handler that depends on it.
	object := as[map[string]any](d, target, data)
	names := slices.Sorted(maps.Keys(object))
	if d.isReversed {
		slices.Reverse(names)
	}
	for _, name := range names {
		value := object[name]
		if target.Type().Key().Kind() == reflect.String {
			put(name, value)
		} else {
			put(json.Number(name), value)
		}
	}
}

func (d *decoder) number(target reflect.Value, text string) {
	var err error
	switch {
	case target.CanInt():
		var number int64
		number, err = strconv.ParseInt(text, 10, target.Type().Bits())
		target.SetInt(number)
	case target.CanUint():
		var number uint64
		number, err = strconv.ParseUint(text, 10, target.Type().Bits())
		target.SetUint(number)
	default:
		var number float64
		number, err = strconv.ParseFloat(text, 64)
		target.SetFloat(number)
	}
	if err != nil {
		d.mismatch(target, json.Number(text))
	}
}

func as[T any](d *decoder, target reflect.Value, data any) T {
	value, ok := data.(T)
	if !ok {
		d.mismatch(target, data)
	}
	return value
}

func (d *decoder) mismatch(target reflect.Value, data any) {
	text, _ := json.Marshal(data)
	fail("%s contains %.100s, which does not fit the type %v", d.what, text, target.Type())
}
