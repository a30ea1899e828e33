import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The solution. Its classes may move to files of their own. */
public final class Solution {
  /** The fields of "config" that README.md lists. A node gets them from config(Config.class). */
  record Config(List<String> servers) {}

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
        // TODO: send the request to one or more of config(Config.class).servers().
        return;
      }
      // TODO: if this answers the pending request, reply with send("app", new PutOk()), for
      // example.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: retry. The server that you tried may be down.
    }
  }

  static final class Server extends Node {
    // TODO: add what a server must remember.
    Map<String, String> values = new HashMap<>();

    @Override
    protected void onStart(List<Object> records) {
      // TODO: rebuild the state from what you wrote with persist(record) and checkpoint(records).
    }

    @Override
    protected void onMessage(String src, Message message) {
      // TODO: agree on the order of requests with the other servers, apply them in that order, and
      // answer the clients.
      // Tell messages apart with: switch (message) { case Put put -> ...; default -> {} }
    }

    @Override
    protected void onTimer(String name) {
      // TODO: handle your timers. setTimer(name, minMs, maxMs) sets one with a random timeout.
    }
  }

  /** Names the class of each role. */
  public static void main(String[] args) {
    Coterie.serve(Map.of("client", Client.class, "server", Server.class));
  }
}
