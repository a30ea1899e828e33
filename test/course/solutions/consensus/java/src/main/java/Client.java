import coterie.Message;
import coterie.Node;
import java.util.List;

/** Sends each operation to the server that answered last, and retries with all servers. */
final class Client extends Node {
  private static final String RETRY_TIMER = "retry";
  private static final long RETRY_MS = 200;

  private long seq;
  private Request pending;
  private String leader;

  @Override
  protected void onMessage(String src, Message message) {
    if (message instanceof Operation operation) {
      pending = new Request(id(), ++seq, operation);
      sendPending();
    } else if (message instanceof Response response && pending != null && response.seq() == seq) {
      pending = null;
      leader = src;
      cancelTimer(RETRY_TIMER);
      send("app", response.result());
    }
  }

  @Override
  protected void onTimer(String name) {
    leader = null;
    sendPending();
  }

  private void sendPending() {
    List<String> targets = leader == null ? config(Config.class).servers() : List.of(leader);
    targets.forEach(server -> send(server, pending));
    setTimer(RETRY_TIMER, RETRY_MS);
  }
}
