package coterie;

import com.google.gson.JsonElement;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** One event at a node, and the effects that its handler has requested, as JSON. */
final class Step {
  final Thread thread = Thread.currentThread();
  final String node;
  final JsonElement config;
  final List<String> records = new ArrayList<>();
  String checkpoint;
  private final List<String> sends = new ArrayList<>();
  private final Map<String, String> timers = new TreeMap<>();

  Step(String node, JsonElement config) {
    this.node = node;
    this.config = config;
  }

  void send(String dest, String body) {
    sends.add("{\"src\":" + quote(node) + ",\"dest\":" + quote(dest) + ",\"body\":" + body + "}");
  }

  /** Only the last change of a timer counts. */
  void changeTimer(String name, String fields) {
    timers.put(name, "{\"name\":" + quote(name) + "," + fields + "}");
  }

  String reply(String state) {
    // The network reorders messages anyway. Sorting lets a handler send while it loops over a set.
    Collections.sort(sends);
    return "{\"state\":"
        + state
        + (checkpoint == null ? "" : ",\"checkpoint\":" + checkpoint)
        + (",\"persist\":[" + String.join(",", records))
        + ("],\"send\":[" + String.join(",", sends))
        + ("],\"timers\":[" + String.join(",", timers.values()) + "]}");
  }

  static String quote(String text) {
    return Encoder.encode(text, String.class, "the name");
  }
}
