package coterie

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"reflect"
)

// Go starts each range over a map at a random place, and a small map has only a few orders.
// So every event is repeated, and the first few of each kind are repeated often.
const (
	firstEvents      = 4
	firstRepetitions = 16
)

var (
	eventCounts = map[string]int{}
	discard, _  = os.OpenFile(os.DevNull, os.O_WRONLY, 0)
)

// handleRepeatedly returns an error if a handler's result depends on more than its event.
func handleRepeatedly(roles Roles, event event) reply {
	first := handle(roles, event)
	if first.Error != "" {
		return first
	}
	body, _ := event.Message.Body.(map[string]any)
	kind := fmt.Sprint(event.Config["role"], event.Timer, body["type"], len(first.Send), len(first.Persist))
	repetitions := 1
	if eventCounts[kind]++; eventCounts[kind] <= firstEvents {
		repetitions = firstRepetitions
	}
	defer silence()()
	event.isRepeated = true
	for range repetitions {
		if again := handle(roles, event); !reflect.DeepEqual(first, again) {
			return reply{Error: describeDifference(first, again)}
		}
	}
	return first
}

// silence discards what the solution prints, and returns the function that undoes this.
func silence() func() {
	stdout, stderr, logs := os.Stdout, os.Stderr, log.Writer()
	os.Stdout, os.Stderr = discard, discard
	log.SetOutput(io.Discard)
	return func() {
		os.Stdout, os.Stderr = stdout, stderr
		log.SetOutput(logs)
	}
}

func describeDifference(first, again reply) string {
	a, _ := json.Marshal(first)
	b, _ := json.Marshal(again)
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	start := max(0, same-50)
	return fmt.Sprintf("the handler gave two different results for this event:\n    …%.100s\n    …%.100s\n"+
		"It must not depend on the order of a map (range over slices.Sorted(maps.Keys(m))), "+
		"global variables, random numbers or a clock", a[start:], b[start:])
}
