import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The solution. Its classes may move to files of their own. */
public final class Solution {
  /** The fields of "config" that README.md lists. A node gets them from config(Config.class). */
  record Config(
      List<String> servers,
      String group,
      List<String> controllers,
      Map<String, List<String>> groups,
      Configuration initial) {}

  // With immutable lists, the state may have one record in several places.
  record Configuration(int number, List<String> members, List<String> owners) {
    Configuration {
      members = List.copyOf(members);
      owners = List.copyOf(owners);
    }
  }

  // The requests from "app", and their replies. new Get("x") is {"type": "get", "key": "x"}.
  record Get(String key) implements Message {}

  record Put(String key, String value) implements Message {}

  record Append(String key, String value) implements Message {}

  record GetOk(String value) implements Message {}

  record PutOk() implements Message {}

  record AppendOk(String value) implements Message {}

  record Transaction(List<Message> operations) implements Message {
    Transaction {
      operations = List.copyOf(operations);
    }
  }

  record TransactionOk(List<Message> results) implements Message {
    TransactionOk {
      results = List.copyOf(results);
    }
  }

  record Join(String group) implements Message {}

  record Leave(String group) implements Message {}

  record Move(int shard, String group) implements Message {}

  record Query() implements Message {}

  record JoinOk(int number, List<String> members, List<String> owners) implements Message {
    JoinOk {
      members = List.copyOf(members);
      owners = List.copyOf(owners);
    }
  }

  record LeaveOk(int number, List<String> members, List<String> owners) implements Message {
    LeaveOk {
      members = List.copyOf(members);
      owners = List.copyOf(owners);
    }
  }

  record MoveOk(int number, List<String> members, List<String> owners) implements Message {
    MoveOk {
      members = List.copyOf(members);
      owners = List.copyOf(owners);
    }
  }

  record QueryOk(int number, List<String> members, List<String> owners) implements Message {
    QueryOk {
      members = List.copyOf(members);
      owners = List.copyOf(owners);
    }
  }

  record Refused() implements Message {}

  // TODO: declare a record for each of your own messages, which implements Message too.

  static int shardOf(String key) {
    return key.charAt(key.length() - 1) - '0';
  }

  static final class Client extends Node {
    // TODO: add what a client must remember.
    Message pending;
    Configuration configuration;

    @Override
    protected void onStart(List<Object> records) {
      configuration = config(Config.class).initial();
    }

    @Override
    protected void onMessage(String src, Message message) {
      if (src.equals("app")) {
        pending = message;
        // TODO: send the request to the controller, or to the group that owns a key's shard.
        return;
      }
      // TODO: reply to "app" if this answers the pending request, or adopt a newer configuration.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: retry, and ask whether the configuration has changed.
    }
  }

  static final class Controller extends Node {
    // TODO: add your replicated log from lab 3.
    List<Configuration> configurations = new ArrayList<>();

    @Override
    protected void onStart(List<Object> records) {
      configurations.add(config(Config.class).initial());
      // TODO: recover from the records.
    }

    @Override
    protected void onMessage(String src, Message message) {
      // TODO: execute joins, leaves, moves and queries through the log.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: handle the timers of the log.
    }
  }

  static final class Server extends Node {
    // TODO: add your replicated log from lab 3.
    Configuration configuration;

    @Override
    protected void onStart(List<Object> records) {
      configuration = config(Config.class).initial();
      // TODO: recover from the records.
    }

    @Override
    protected void onMessage(String src, Message message) {
      // TODO: execute requests, configurations, transfers and the steps of transactions through the
      // log.
    }

    @Override
    protected void onTimer(String name) {
      // TODO: poll the controller, and send again what other groups have not answered.
    }
  }

  /** Names the class of each role. */
  public static void main(String[] args) {
    Coterie.serve(
        Map.of("client", Client.class, "controller", Controller.class, "server", Server.class));
  }
}
