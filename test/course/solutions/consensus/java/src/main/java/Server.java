import coterie.Message;
import coterie.Node;
import java.util.List;

/** Puts every request, also a get, through the log. The leader answers the client. */
final class Server extends Node implements Raft.Listener<Response> {
  private Raft<Response> raft;

  @Override
  protected void onStart(List<Object> records) {
    raft = new Raft<>(this, config(Config.class).servers(), new KeyValueStore(), this);
    raft.start(records);
  }

  @Override
  protected void onMessage(String src, Message message) {
    if (message instanceof Request request) {
      raft.propose(request);
    } else if (message instanceof RaftMessage raftMessage) {
      raft.onMessage(src, raftMessage);
    }
  }

  @Override
  protected void onTimer(String name) {
    raft.onTimer(name);
  }

  @Override
  public void onResult(Response response) {
    send(response.client(), response);
  }
}
