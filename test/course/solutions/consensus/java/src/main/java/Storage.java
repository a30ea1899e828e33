import coterie.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** What Raft must not forget in a crash: its term, its vote and its log. Persists every change. */
final class Storage {
  private record Ballot(long term, String votedFor) {}

  private record Suffix(long after, List<Entry> entries) {}

  private final Node node;
  private Ballot ballot = new Ballot(0, null);

  /** The last position that the snapshot on disk covers. The entries follow it. */
  private Position base = Position.START;

  private final List<Entry> entries = new ArrayList<>();

  Storage(Node node) {
    this.node = node;
  }

  /** Replays the node's records, and returns the snapshot among them. */
  Optional<Snapshot> recover(List<Object> records) {
    Snapshot snapshot = null;
    for (Object record : records) {
      if (record instanceof Ballot saved) {
        ballot = saved;
      } else if (record instanceof Suffix suffix) {
        splice(suffix);
      } else if (record instanceof Snapshot saved) {
        snapshot = saved;
        base = saved.last();
      }
    }
    return Optional.ofNullable(snapshot);
  }

  long term() {
    return ballot.term();
  }

  boolean hasVoted() {
    return ballot.votedFor() != null;
  }

  void enterTerm(long term) {
    ballot = new Ballot(term, null);
    node.persist(ballot);
  }

  void voteFor(String candidate) {
    ballot = new Ballot(term(), candidate);
    node.persist(ballot);
  }

  long baseIndex() {
    return base.index();
  }

  long lastIndex() {
    return base.index() + entries.size();
  }

  Position last() {
    return position(lastIndex());
  }

  Position position(long index) {
    return index == base.index() ? base : new Position(index, entry(index).term());
  }

  Entry entry(long index) {
    return entries.get(offset(index) - 1);
  }

  List<Entry> entriesAfter(long index) {
    return List.copyOf(tail(index));
  }

  /** Tests a position of the current leader's log. A snapshot is committed, so it always agrees. */
  boolean matches(Position position) {
    long index = position.index();
    return index <= base.index() || (index <= lastIndex() && position(index).equals(position));
  }

  void append(Entry entry) {
    replaceAfter(lastIndex(), List.of(entry));
  }

  /** Adds the leader's entries. Truncates only at a conflict, because a message may be late. */
  void merge(long after, List<Entry> received) {
    for (int i = 0; i < received.size(); i++) {
      if (!matches(new Position(after + i + 1, received.get(i).term()))) {
        replaceAfter(after + i, List.copyOf(received.subList(i, received.size())));
        return;
      }
    }
  }

  /** Drops the entries that a snapshot covers, and later ones if they are of another history. */
  void compact(Snapshot snapshot) {
    Position last = snapshot.last();
    int dropped = matches(last) ? offset(last.index()) : entries.size();
    entries.subList(0, dropped).clear();
    base = last;
    node.checkpoint(List.of(ballot, snapshot, new Suffix(base.index(), entries)));
  }

  private void replaceAfter(long index, List<Entry> replacement) {
    Suffix suffix = new Suffix(index, replacement);
    splice(suffix);
    node.persist(suffix);
  }

  private void splice(Suffix suffix) {
    tail(suffix.after()).clear();
    entries.addAll(suffix.entries());
  }

  private List<Entry> tail(long after) {
    return entries.subList(offset(after), entries.size());
  }

  private int offset(long index) {
    return Math.toIntExact(index - base.index());
  }
}
