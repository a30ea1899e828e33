package coterie

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unsafe"
)

var (
	typesByName  = map[string]reflect.Type{}
	namesByType  = map[reflect.Type]string{}
	fieldsByType = map[reflect.Type][]field{}
	nodeType     = reflect.TypeFor[*Node]()
	wordBoundary = regexp.MustCompile(`([a-z\d])([A-Z])|([A-Z])([A-Z][a-z])`)
)

// Register declares the structs that may be messages, records, or the value of an interface such as any.
// In JSON, each has its name in snake case as "type": GetOk is {"type": "get_ok"}.
func Register(examples ...any) {
	for _, example := range examples {
		registered := reflect.TypeOf(example)
		named := registered
		if named != nil && named.Kind() == reflect.Pointer {
			named = named.Elem()
		}
		if named == nil || named.Kind() != reflect.Struct || named.Name() == "" {
			fail("Register takes values of named structs, but got %T: wrap it in a struct", example)
		}
		name := strings.ToLower(wordBoundary.ReplaceAllString(named.Name(), "$1${3}_$2$4"))
		if other, ok := typesByName[name]; ok && other != registered {
			fail("%v and %v would both have the type %q: rename one, or register only one", other, registered, name)
		}
		if slices.ContainsFunc(fieldsOf(named), func(each field) bool { return each.name == "type" }) {
			fail(`%v has a field named "type", which JSON needs for the struct's name: rename it to Kind, for example`, named)
		}
		typesByName[name], namesByType[registered] = registered, name
	}
}

type field struct {
	name      string
	index     []int
	omitsZero bool
}

// in returns the field of an addressable struct. It can be read and set even if it is not exported.
func (f field) in(parent reflect.Value) reflect.Value {
	value := parent.FieldByIndex(f.index)
	if value.CanSet() {
		return value
	}
	return reflect.NewAt(value.Type(), unsafe.Pointer(value.UnsafeAddr())).Elem()
}

// fieldsOf lists all fields of a struct, with those of embedded structs in their place.
func fieldsOf(parent reflect.Type) []field {
	fields, ok := fieldsByType[parent]
	if ok {
		return fields
	}
	for i := range parent.NumField() {
		declared := parent.Field(i)
		name, options, _ := strings.Cut(declared.Tag.Get("json"), ",")
		switch {
		case declared.Name == "_":
		case name == "-":
			fail(`%v.%s would be forgotten after this event: remove its tag json:"-"`, parent, declared.Name)
		case declared.Anonymous && name == "" && declared.Type.Kind() == reflect.Struct:
			for _, inner := range fieldsOf(declared.Type) {
				fields = append(fields, field{inner.name, append([]int{i}, inner.index...), inner.omitsZero})
			}
		default:
			if name == "" {
				name = lowerFirstWord(declared.Name)
			}
			fields = append(fields, field{name, []int{i}, strings.Contains(options, "omit")})
		}
	}
	for i, each := range fields {
		if slices.ContainsFunc(fields[:i], func(other field) bool { return other.name == each.name }) {
			fail("%v has two fields that are both %q in JSON: rename one", parent, each.name)
		}
	}
	fieldsByType[parent] = fields
	return fields
}

// lowerFirstWord turns Key into key, ID into id, and RPCCount into rpcCount.
func lowerFirstWord(name string) string {
	letters := []rune(name)
	for i := 0; i < len(letters) && unicode.IsUpper(letters[i]); i++ {
		if i > 0 && i+1 < len(letters) && unicode.IsLower(letters[i+1]) {
			break
		}
		letters[i] = unicode.ToLower(letters[i])
	}
	return string(letters)
}

// hasObjectKeys reports whether a map is a JSON object. Any other map is a list of pairs.
func hasObjectKeys(table reflect.Type) bool {
	key := reflect.Zero(table.Key())
	return key.Kind() == reflect.String || key.CanInt() || key.CanUint()
}
