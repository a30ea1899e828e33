import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The solution. Its classes may move to files of their own. */
public final class Solution {
  /** The fields of "config" that README.md lists. A node gets them from config(Config.class). */
  record Config(List<String> servers, String viewService) {}

  // The requests from "app", and their replies. new Get("x") is {"type": "get", "key": "x"}.
  record Get(String key) implements Message {}

  record Put(String key, String value) implements Message {}

  record Append(String key, String value) implements Message {}

  record GetOk(String value) implements Message {}

  record PutOk() implements Message {}

  record AppendOk(String value) implements Message {}

  record View() implements Message {}

  record ViewOk(long number, String primary, String backup) implements Message {}

  // TODO: declare a record for each of your own messages, which implements Message too.

  static final class ViewService extends Node {
    // TODO: add what the view service must remember.
    ViewOk view = new ViewOk(0, null, null);

    @Override
    protected void onMessage(String src, Message message) {
      if (src.equals("app")) {
        send("app", view);
        return;
      }
      // TODO: handle heartbeats, and tell servers and clients the view.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: notice servers that have fallen silent.
    }
  }

  static final class Server extends Node {
    // TODO: add what a server must remember.
    int incarnation;
    Map<String, String> values = new HashMap<>();

    @Override
    protected void onStart(List<Object> records) {
      // The incarnation is 1 at the first boot, and higher after each restart. Persist nothing
      // else.
      incarnation = records.isEmpty() ? 1 : (Integer) records.getFirst() + 1;
      checkpoint(List.of(incarnation));
      // TODO: start sending heartbeats to config(Config.class).viewService().
    }

    @Override
    protected void onMessage(String src, Message message) {
      // TODO: follow the view, and act as its primary or its backup.
      // Tell messages apart with: switch (message) { case Put put -> ...; default -> {} }
    }

    @Override
    protected void onTimer(String name) {
      // TODO: handle the timers that you set with setTimer(name, ms).
    }
  }

  static final class Client extends Node {
    // TODO: add what a client must remember.
    Message pending;

    @Override
    protected void onMessage(String src, Message message) {
      if (src.equals("app")) {
        pending = message;
        // TODO: find the primary, and send it the request.
        return;
      }
      // TODO: if this answers the pending request, reply with send("app", new PutOk()), for
      // example.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: retry. The primary may have changed.
    }
  }

  /** Names the class of each role. */
  public static void main(String[] args) {
    Coterie.serve(
        Map.of("viewService", ViewService.class, "server", Server.class, "client", Client.class));
  }
}
