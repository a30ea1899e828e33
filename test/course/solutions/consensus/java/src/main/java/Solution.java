import coterie.Coterie;
import java.util.Map;

/** A key-value store that is replicated with Raft. */
public final class Solution {
  private Solution() {}

  /** Names the class of each role. */
  public static void main(String[] args) {
    Coterie.serve(Map.of("client", Client.class, "server", Server.class));
  }
}
