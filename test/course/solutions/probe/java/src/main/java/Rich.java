import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;

/** Has a state that Gson would not restore. */
final class Rich extends Node {
  enum Role {
    FOLLOWER,
    CANDIDATE,
    LEADER
  }

  record Ballot(int round, Role role) {}

  record Box<T>(T content) {}

  static class Base {
    long smallest = Long.MIN_VALUE;
  }

  static final class Derived extends Base {
    long largest = Long.MAX_VALUE;
  }

  final class Inner {
    void greet(String peer) {
      send(peer, new Solution.Note(peer));
      send("all", new Solution.Note(peer));
      setTimer(peer, 1000);
    }
  }

  String literal = "leader";
  Inner inner;
  Base base;
  int[][] matrix;
  List<Object> values;
  String cleared = "initial";
  Map<Long, String> sorted;
  Map<String, Integer> ordered;
  Queue<Integer> heap;

  private static List<Object> newValues() {
    Map<Object, Object> map =
        new HashMap<>(Map.of(new Ballot(1, Role.LEADER), Set.of(Role.values())));
    map.put("nothing", null);
    return Arrays.asList(
        Long.MAX_VALUE,
        1,
        1L,
        1.0,
        'c',
        "<é>",
        null,
        Role.LEADER,
        map,
        new Box<>(2L),
        new Solution.Keep(Long.MAX_VALUE - 1),
        new HashSet<>(List.of(3, 1)),
        List.of(),
        Map.of("$this", 1));
  }

  @Override
  protected void onStart(List<Object> records) {
    inner = new Inner();
    base = new Derived();
    matrix = new int[][] {{1}, {}};
    values = newValues();
    cleared = null;
    sorted = new TreeMap<>(Map.of(10L, "b", -1L, "a"));
    ordered = new LinkedHashMap<>();
    List.of("$z", "y", "b", "a").forEach(key -> ordered.put(key, 0));
    heap = new PriorityQueue<>(new ArrayDeque<>(List.of(3, 2)));
  }

  @Override
  protected void onMessage(String src, Message message) {}

  @Override
  protected void onTimer(String name) {
    require(values.equals(newValues()) && cleared == null && matrix[0][0] == 1, "values");
    require(base instanceof Derived derived && derived.largest == ~base.smallest, "base");
    require(sorted instanceof TreeMap && sorted.get(10L).equals("b"), "sorted");
    require(new ArrayList<>(ordered.keySet()).equals(List.of("$z", "y", "b", "a")), "ordered");
    require(literal == "leader" && name == "check", "literal");
    require(Coterie.copy(values).equals(values) && Coterie.copy(base) != base, "a copy");
    send("keys", new Trap.Views(List.of(), Map.of("a", 1, "b", 2, "c", 3, "d", 4).keySet()));
    require(heap instanceof PriorityQueue && heap.peek() == 2, "heap");
    Set.of("a", "b", "c", "d", "e").forEach(inner::greet);
  }

  private static void require(boolean isRestored, String field) {
    if (!isRestored) {
      throw new IllegalStateException(field + " came back changed");
    }
  }
}
