"""Connects your handlers to Coterie. You do not need to change this file. PROTOCOL.md describes what it does."""

import hashlib
import json
import sys
import traceback

# Standard output carries the protocol, so print() goes to standard error.
_protocol, sys.stdout = sys.stdout, sys.stderr


class Node:
    """Subclass this for each role, and write on_start, on_message and on_timer.

    A new object handles each event, so a node remembers only `self.state`: JSON data whose keys are strings.
    `self.id` is the node's name, and `self.config` its configuration. What a handler requests happens after it returns.
    """

    __slots__ = ("id", "config", "state", "_effects")

    def on_start(self, records):
        """Sets `self.state` when the node boots. After a crash, `records` has what it persisted, oldest first."""

    def on_message(self, src, body):
        """Handles a message. `body` is a dict with a "type"."""

    def on_timer(self, name):
        raise NotImplementedError(f"the timer '{name}' fired, but {type(self).__name__} has no on_timer")

    def send(self, dest, body):
        """Sends a copy of `body`. The network may lose, delay, duplicate or reorder it."""
        self._effects["send"].append({"src": self.id, "dest": dest, "body": _copy(body, "the message")})

    def set_timer(self, name, ms, max_ms=None):
        """Calls on_timer(name) once, after `ms`, or at a random time up to `max_ms`. Restarts a pending timer of that name."""
        self._effects["timers"].append({"name": name, "ms": ms, "max_ms": ms if max_ms is None else max_ms})

    def cancel_timer(self, name):
        self._effects["timers"].append({"name": name, "cancel": True})

    def persist(self, record):
        """Appends a copy of `record` to the node's disk. It is durable before any message of this handler leaves."""
        self._effects["persist"].append(_copy(record, "the record"))

    def checkpoint(self, records):
        """Replaces all records on the node's disk, atomically."""
        self._effects["checkpoint"] = _copy(list(records), "the checkpoint")
        self._effects["persist"] = []


def checksum(data):
    """Returns a short hash of JSON data. Data that is equal has the same checksum."""
    return hashlib.sha256(json.dumps(data, sort_keys=True).encode()).hexdigest()[:12]


def serve(**roles):
    """Answers events until the input ends. Pass the class for each value of config["role"], as in serve(client=Client)."""
    for line in sys.stdin.buffer:
        try:
            answer = _handle(roles, json.loads(line))
        except Exception as error:
            frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename != __file__]
            lines = traceback.format_exception_only(type(error), error) + traceback.format_list(frames[::-1])
            answer = json.dumps({"error": "".join(lines).rstrip()})
        _protocol.write(answer + "\n")
        _protocol.flush()


def _handle(roles, event):
    role = event["config"]["role"]
    if role not in roles:
        raise KeyError(f"there is no class for the role '{role}': add one in serve()")
    node = roles[role]()
    node.id, node.config, node.state = event["node"], event["config"], event.get("state", {})
    node._effects = {"send": [], "timers": [], "persist": []}
    if event["event"] == "start":
        returned = node.on_start(event["records"])
    elif event["event"] == "message":
        returned = node.on_message(event["message"]["src"], event["message"]["body"])
    else:
        returned = node.on_timer(event["timer"])
    for name in vars(node):
        raise AttributeError(f"self.{name} would be forgotten after this event: use self.state['{name}']")
    _require_string_keys(node.state, "the state")
    reply = {"state": node.state, **node._effects}
    if _is_new_state(returned, node.state):
        handler = f"{type(node).__name__}.on_{event['event']}"
        reply["warning"] = f"{handler} returned a new state, which is ignored: assign it to self.state"
    return _encode(reply, "the state")


def _is_new_state(returned, state):
    """Whether a result looks like {**self.state, "count": 1}. A handler may return anything else by accident."""
    if not isinstance(returned, dict) or not isinstance(state, dict) or returned == state:
        return False
    is_message = "type" in returned and "type" not in state
    return not is_message and all(key in returned and value is not returned for key, value in state.items())


def _copy(data, what):
    _require_string_keys(data, what)
    return json.loads(_encode(data, what))


def _encode(data, what):
    try:
        return json.dumps(data, allow_nan=False, separators=(",", ":"))
    except (TypeError, ValueError) as error:
        raise TypeError(f"{what} must be JSON data (use a list for a set, and a dict for an object): {error}") from None


def _require_string_keys(data, what):
    """JSON would silently turn the key 1 into "1", and a later lookup of 1 would miss it."""
    if isinstance(data, dict):
        for key, value in data.items():
            if not isinstance(key, str):
                raise TypeError(f"{what} has the key {key!r}, but JSON keys must be strings: use str({key!r})")
            if isinstance(value, (dict, list, tuple)):
                _require_string_keys(value, what)
    elif isinstance(data, (list, tuple)):
        for item in data:
            if isinstance(item, (dict, list, tuple)):
                _require_string_keys(item, what)
