import coterie.Coterie;
import coterie.Message;
import coterie.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Uses every call of the library, for libraries.suite.ts. */
public final class Solution {
  record Config(long delayMs) {}

  record Note(String text) implements Message {}

  record Noted(String by, List<String> notes, String sum) implements Message {}

  record Compact() implements Message {}

  record Schedule() implements Message {}

  record Keep(long number) implements Message {}

  record Crash() implements Message {}

  static final class Probe extends Node {
    final List<String> notes = new ArrayList<>();
    long number;

    @Override
    protected void onStart(List<Object> records) {
      records.forEach(record -> notes.add(((Note) record).text()));
    }

    @Override
    protected void onMessage(String src, Message message) {
      if (message instanceof Note note) {
        System.out.println(note.text());
        persist(note);
        send(src, new Noted(id(), notes, Coterie.checksum(note.text())));
        notes.add(note.text());
      } else if (message instanceof Compact) {
        persist(new Note("before"));
        checkpoint(notes.stream().limit(1).map(Note::new).toList());
        persist(new Note("after"));
      } else if (message instanceof Schedule) {
        setTimer("a", config(Config.class).delayMs());
        setTimer("b", 0, 30);
        cancelTimer("c");
      } else if (message instanceof Keep keep) {
        number = keep.number();
      } else {
        send(src, message);
        throw new IllegalStateException("planted");
      }
    }

    @Override
    protected void onTimer(String name) {
      notes.add(name);
    }
  }

  /** Names the class of each role. */
  public static void main(String[] args) {
    System.out.println("starting");
    Coterie.serve(Map.of("probe", Probe.class, "rich", Rich.class, "trap", Trap.class));
  }
}
