import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.HashMap;
import java.util.Map;

/** The solution. Its classes may move to files of their own. */
public final class Solution {
  /** The fields of "config" that README.md lists. A node gets them from config(Config.class). */
  record Config(String server) {}

  // The requests from "app", and their replies. new Get("x") is {"type": "get", "key": "x"}.
  record Get(String key) implements Message {}

  record Put(String key, String value) implements Message {}

  record Append(String key, String value) implements Message {}

  record GetOk(String value) implements Message {}

  record PutOk() implements Message {}

  record AppendOk(String value) implements Message {}

  // TODO: declare a record for each of your own messages, which implements Message too.

  static final class Client extends Node {
    // TODO: add what a client must remember.
    Message pending;

    @Override
    protected void onMessage(String src, Message message) {
      if (src.equals("app")) {
        pending = message;
        // TODO: send the request on, with send(config(Config.class).server(), ...).
        return;
      }
      // TODO: if this answers the pending request, reply with send("app", new PutOk()), for
      // example.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: handle the timers that you set with setTimer(name, ms).
    }
  }

  static final class Server extends Node {
    // TODO: add what the server must remember.
    Map<String, String> values = new HashMap<>();

    @Override
    protected void onMessage(String src, Message message) {
      // TODO: execute the request, and send the result to src.
      // Tell messages apart with: switch (message) { case Put put -> ...; default -> {} }
    }
  }

  /** Names the class of each role. */
  public static void main(String[] args) {
    Coterie.serve(Map.of("client", Client.class, "server", Server.class));
  }
}
