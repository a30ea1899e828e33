import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.List;
import java.util.Map;

/** The solution. Its classes may move to files of their own. */
public final class Solution {
  // TODO: declare a record for each request and reply in README.md, such as
  // record Get(String key) implements Message {}

  static final class Server extends Node {
    @Override
    protected void onStart(List<Object> records) {}

    @Override
    protected void onMessage(String src, Message message) {
      // TODO: handle the requests in README.md.
      System.out.println(id() + " ignores " + message + " from " + src);
    }
  }

  /** Names the class of each role. Add one for each role that README.md names. */
  public static void main(String[] args) {
    Coterie.serve(Map.of("server", Server.class));
  }
}
