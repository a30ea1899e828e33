import coterie.Message;
import coterie.Node;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.Timer;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** Makes the mistake that a timer's name selects. */
final class Trap extends Node {
  static final class Identity {}

  static final class Partial {
    transient int count;
  }

  record Holder(Identity identity) {}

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
      case "timer thread" -> anything = new Timer();
      case "future" -> CompletableFuture.runAsync(() -> send("app", new Solution.Crash())).join();
      case "comparator" -> anything = new TreeSet<String>(Comparator.reverseOrder());
      case "global node" -> {
        earlier = earlier == null ? this : earlier;
        earlier.cancelTimer("retry");
      }
      default -> throw new IllegalArgumentException(name);
    }
  }
}
