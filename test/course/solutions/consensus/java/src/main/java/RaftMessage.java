import coterie.Message;
import java.util.List;

/** A message from one {@link Raft} to another. */
sealed interface RaftMessage extends Message {
  long term();

  record RequestVote(long term, Position last) implements RaftMessage {}

  /** A refusal has no message. */
  record VoteGranted(long term) implements RaftMessage {}

  record AppendEntries(long term, Position previous, List<Entry> entries, long commitIndex)
      implements RaftMessage {}

  record InstallSnapshot(long term, Snapshot snapshot) implements RaftMessage {}

  /** The follower's log equals the leader's up to the index. */
  record Accepted(long term, long matchIndex) implements RaftMessage {}

  /** The follower asks for everything after its commit index. */
  record Rejected(long term, long commitIndex) implements RaftMessage {}
}
