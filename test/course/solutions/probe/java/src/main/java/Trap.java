import coterie.Message;
import coterie.Node;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Timer;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;

/** Makes the mistake that a timer's name selects. */
final class Trap extends Node {
  static final class Identity {}

  static final class Partial {
    transient int count;
  }

  record Holder(Identity identity) {}

  record Views(List<Integer> list, Set<String> set) implements Message {}

  static Trap earlier;
  List<String> first;
  List<String> second;
  Object anything;

  @Override
  protected void onMessage(String src, Message message) {}

  @Override
  protected void onTimer(String name) {
    switch (name) {
      case "shared" -> second = first = new ArrayList<>();
      case "function" -> anything = (Runnable) () -> {};
      case "identity key" -> anything = Set.of(new Holder(new Identity()));
      case "left out" -> anything = new Partial();
      case "half a character" -> anything = "😀".substring(1);
      case "thread" -> new Thread(() -> first = List.of()).start();
      case "virtual thread" -> Thread.startVirtualThread(() -> first = List.of());
      case "timer thread" -> anything = new Timer();
      case "future" -> CompletableFuture.runAsync(() -> first = List.of());
      case "common pool" -> ForkJoinPool.commonPool().execute(() -> first = List.of());
      case "delayed task" ->
          ForkJoinPool.commonPool().schedule(() -> first = List.of(), 1, TimeUnit.SECONDS);
      case "shared by records" -> {
        Holder holder = new Holder(new Identity());
        anything = List.of(holder, holder);
      }
      case "view" -> first = Collections.unmodifiableList(new ArrayList<>());
      case "access order" -> anything = new LinkedHashMap<>(1, 1, true);
      case "assertion" -> {
        assert first != null : "planted";
      }
      case "views in a message" ->
          send(
              "app",
              new Views(
                  new ArrayList<>(List.of(1, 2)).subList(1, 2),
                  new HashMap<>(Map.of("a", 1)).keySet()));
      case "comparator" -> anything = new TreeSet<String>(Comparator.reverseOrder());
      case "global node" -> {
        earlier = earlier == null ? this : earlier;
        earlier.cancelTimer("retry");
      }
      default -> throw new IllegalArgumentException(name);
    }
  }
}
