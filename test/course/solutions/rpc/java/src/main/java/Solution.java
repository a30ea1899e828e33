import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.HashMap;
import java.util.Map;

/** A client that retries, and a server that keeps each client's latest result. */
public final class Solution {
  record Config(String server) {}

  record Get(String key) implements Message {}

  record Put(String key, String value) implements Message {}

  record Append(String key, String value) implements Message {}

  record GetOk(String value) implements Message {}

  record PutOk() implements Message {}

  record AppendOk(String value) implements Message {}

  record Call(long seq, Message request, String sum) implements Message {}

  record Result(long seq, Message reply, String sum) implements Message {}

  static final class Client extends Node {
    long seq;
    Message pending;

    @Override
    protected void onMessage(String src, Message message) {
      if (src.equals("app")) {
        seq++;
        pending = message;
        onTimer("retry");
      } else if (message instanceof Result result) {
        boolean isIntact = result.sum().equals(Coterie.checksum(result.seq(), result.reply()));
        if (isIntact && result.seq() == seq && pending != null) {
          pending = null;
          cancelTimer("retry");
          send("app", result.reply());
        }
      }
    }

    @Override
    protected void onTimer(String name) {
      send(config(Config.class).server(), new Call(seq, pending, Coterie.checksum(seq, pending)));
      setTimer("retry", 100);
    }
  }

  static final class Server extends Node {
    final Map<String, String> values = new HashMap<>();
    final Map<String, Result> latest = new HashMap<>();

    @Override
    protected void onMessage(String src, Message message) {
      if (message instanceof Call call) {
        long executed = latest.containsKey(src) ? latest.get(src).seq() : 0;
        if (!call.sum().equals(Coterie.checksum(call.seq(), call.request()))
            || call.seq() < executed) {
          return;
        }
        if (call.seq() > executed) {
          Message reply = execute(call.request());
          latest.put(src, new Result(call.seq(), reply, Coterie.checksum(call.seq(), reply)));
        }
        send(src, latest.get(src));
      }
    }

    private Message execute(Message request) {
      if (request instanceof Put put) {
        values.put(put.key(), put.value());
        return new PutOk();
      } else if (request instanceof Append append) {
        values.put(append.key(), values.getOrDefault(append.key(), "") + append.value());
        return new AppendOk(values.get(append.key()));
      }
      return new GetOk(values.get(((Get) request).key()));
    }
  }

  /** Names the class of each role. */
  public static void main(String[] args) {
    Coterie.serve(Map.of("client", Client.class, "server", Server.class));
  }
}
