package coterie

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

// Roles has the state with which a node boots, for each value of "role" in the configuration.
type Roles map[string]Handlers

type event struct {
	Event, Node, Timer string
	Config             map[string]any
	isRepeated         bool
	State, Records     any
	Message            struct {
		Src  string
		Body any
	}
}

type reply struct {
	State      json.RawMessage   `json:"state,omitempty"`
	Checkpoint json.RawMessage   `json:"checkpoint,omitempty"`
	Persist    []json.RawMessage `json:"persist,omitempty"`
	Send       []send            `json:"send,omitempty"`
	Timers     []timer           `json:"timers,omitempty"`
	Error      string            `json:"error,omitempty"`
}

type send struct {
	Src  string          `json:"src"`
	Dest string          `json:"dest"`
	Body json.RawMessage `json:"body"`
}

type timer struct {
	Name   string   `json:"name"`
	Ms     *float64 `json:"ms,omitempty"`
	MaxMs  *float64 `json:"max_ms,omitempty"`
	Cancel bool     `json:"cancel,omitempty"`
}

var protocol = os.Stdout

// current is the node of this event. Every restored field of the type *Node points to it.
var current *Node

func init() {
	// Standard output carries the protocol, so fmt.Println goes to standard error.
	os.Stdout = os.Stderr
}

// Serve answers events until the input ends.
func Serve(roles Roles) {
	// With one thread, a goroutine that its handler does not wait for is still there to be found.
	runtime.GOMAXPROCS(1)
	// Nothing outlives an event, so the default would collect garbage far too often.
	debug.SetGCPercent(200)
	debug.SetMaxStack(64 << 20)
	for _, initial := range roles {
		if err := requirePointerReceivers(reflect.TypeOf(initial)); err != nil {
			log.Fatal(err)
		}
	}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(protocol)
	input.UseNumber()
	output.SetEscapeHTML(false)
	for {
		var next event
		if err := input.Decode(&next); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatalf("cannot read an event: %v", err)
		}
		if err := output.Encode(handleRepeatedly(roles, next)); err != nil {
			log.Fatalf("cannot write a reply: %v", err)
		}
	}
}

// requirePointerReceivers refuses a handler that would change only a copy of the state.
func requirePointerReceivers(role reflect.Type) error {
	if role.Kind() == reflect.Pointer {
		role = role.Elem()
	}
	for _, name := range []string{"OnStart", "OnMessage", "OnTimer"} {
		if _, ok := role.MethodByName(name); ok && !embedsMethod(role, name) {
			return fmt.Errorf("%s.%s has a value receiver, so its changes would be lost: declare it on *%[1]s", role.Name(), name)
		}
	}
	return nil
}

func embedsMethod(role reflect.Type, name string) bool {
	return role.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(role), func(field reflect.StructField) bool {
		_, ok := field.Type.MethodByName(name)
		return ok && field.Anonymous && field.Type.Kind() != reflect.Struct
	})
}

func handle(roles Roles, event event) (effects reply) {
	node := &Node{ID: event.Node, config: event.Config, effects: &effects}
	current = node
	defer func() {
		node.effects = nil
		if problem := recover(); problem != nil {
			effects = reply{Error: fmt.Sprint(problem) + stackTrace()}
		}
	}()
	state := restore(roles, event)
	goroutines := runtime.NumGoroutine()
	switch event.Event {
	case "start":
		var records []any
		decoder{}.decodeInto(&records, event.Records, "the records")
		state.OnStart(node, records)
	case "message":
		if message, ok := decodeMessage(event); ok {
			state.OnMessage(node, event.Message.Src, message)
		}
	default:
		state.OnTimer(node, event.Timer)
	}
	if runtime.NumGoroutine() > goroutines {
		node.hasGoroutine = true
		fail("the handler left a goroutine running, whose work would be lost: do it in the handler, or use SetTimer")
	}
	effects.State = encodeState(state)
	// The network reorders messages anyway. Sorting lets a handler send while it ranges over a map.
	slices.SortFunc(effects.Send, func(a, b send) int {
		return cmp.Or(cmp.Compare(a.Dest, b.Dest), bytes.Compare(a.Body, b.Body))
	})
	slices.SortStableFunc(effects.Timers, func(a, b timer) int { return cmp.Compare(a.Name, b.Name) })
	return effects
}

func restore(roles Roles, event event) Handlers {
	role := fmt.Sprint(event.Config["role"])
	initial, ok := roles[role]
	if !ok {
		fail("there are no handlers for the role '%s': add them in Serve", role)
	}
	pointer := reflect.TypeOf(initial)
	saved := event.State
	if event.Event == "start" {
		saved = parse(encodeState(initial))
	}
	state := reflect.New(pointer.Elem()).Interface().(Handlers)
	decoder{state: state, isReversed: event.isRepeated}.decodeInto(state, saved, "the state")
	return state
}

// decodeMessage reports false for a message that the network has corrupted beyond what its type can hold.
func decodeMessage(event event) (message any, ok bool) {
	if src := event.Message.Src; src != "app" {
		defer func() {
			if problem := recover(); problem != nil {
				fmt.Fprintf(os.Stderr, "%s drops a corrupted message from %s: %v\n", event.Node, src, problem)
			}
		}()
	}
	decoder{}.decodeInto(&message, event.Message.Body, "the message")
	return message, true
}

// stackTrace returns the frames of the solution, innermost first.
func stackTrace() string {
	library := reflect.TypeFor[Node]().PkgPath() + "."
	callers := make([]uintptr, 300)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	var trace strings.Builder
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name := frame.Function
		if !strings.HasPrefix(name, library) && !strings.HasPrefix(name, "runtime.") && name != "main.main" {
			fmt.Fprintf(&trace, "\n    at %s (%s:%d)", name, frame.File, frame.Line)
		}
	}
	return trace.String()
}

func fail(format string, arguments ...any) {
	panic(fmt.Sprintf(format, arguments...))
}
