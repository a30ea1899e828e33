import coterie.Message;
import coterie.Node;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Replicates a state machine among three or more servers. Its node passes on messages and timers.
 *
 * @param <R> the result of a command
 */
final class Raft<R> {
  /** Gets the result of each command that this server commits as the leader. */
  interface Listener<R> {
    void onResult(R result);
  }

  private enum Role {
    FOLLOWER,
    CANDIDATE,
    LEADER
  }

  /** What a leader knows of a follower's log. */
  private static final class Progress {
    long sentIndex;
    long matchIndex;

    Progress(long sentIndex) {
      this.sentIndex = sentIndex;
    }
  }

  private static final String ELECTION_TIMER = "election";
  private static final String HEARTBEAT_TIMER = "heartbeat";
  private static final long HEARTBEAT_MS = 100;
  private static final long MIN_ELECTION_MS = 300;
  private static final long MAX_ELECTION_MS = 600;
  private static final int ENTRIES_PER_SNAPSHOT = 20;

  private final Node node;
  private final List<String> peers;
  private final StateMachine<R> machine;
  private final Listener<R> listener;
  private final Storage storage;
  private final Set<String> votes = new HashSet<>();
  private final Map<String, Progress> followers = new HashMap<>();
  private Role role = Role.FOLLOWER;

  /** The machine has applied exactly the entries up to here. */
  private long commitIndex;

  Raft(Node node, List<String> servers, StateMachine<R> machine, Listener<R> listener) {
    this.node = node;
    this.peers = servers.stream().filter(server -> !server.equals(node.id())).toList();
    this.machine = machine;
    this.listener = listener;
    this.storage = new Storage(node);
  }

  /** Recovers from the node's records, and starts as a follower. */
  void start(List<Object> records) {
    storage.recover(records).ifPresent(this::restore);
    resetElectionTimer();
  }

  /**
   * Appends a command, if this server leads and no equal command awaits its commit. A command may
   * be lost, so the caller must retry.
   */
  void propose(Message command) {
    if (role == Role.LEADER && !isPending(command)) {
      append(command);
    }
  }

  void onMessage(String src, RaftMessage message) {
    if (message.term() < storage.term()) {
      return;
    }
    if (message.term() > storage.term()) {
      storage.enterTerm(message.term());
      become(Role.FOLLOWER);
    }
    switch (message) {
      case RaftMessage.RequestVote request -> onRequestVote(src, request);
      case RaftMessage.VoteGranted _ when role == Role.CANDIDATE -> onVoteGranted(src);
      case RaftMessage.AppendEntries request -> onAppendEntries(src, request);
      case RaftMessage.InstallSnapshot request -> onInstallSnapshot(src, request.snapshot());
      case RaftMessage.Accepted reply when role == Role.LEADER -> onAccepted(src, reply);
      case RaftMessage.Rejected reply when role == Role.LEADER -> onRejected(src, reply);
      default -> {} // A reply to a former role.
    }
  }

  void onTimer(String name) {
    switch (name) {
      case ELECTION_TIMER -> campaign();
      case HEARTBEAT_TIMER -> broadcast();
      default -> throw new IllegalArgumentException("unknown timer " + name);
    }
  }

  private void become(Role next) {
    if (role == Role.LEADER) {
      node.cancelTimer(HEARTBEAT_TIMER);
      resetElectionTimer();
    }
    role = next;
    votes.clear();
    followers.clear();
  }

  private void resetElectionTimer() {
    node.setTimer(ELECTION_TIMER, MIN_ELECTION_MS, MAX_ELECTION_MS);
  }

  private int majority() {
    return (peers.size() + 1) / 2 + 1;
  }

  private void campaign() {
    become(Role.CANDIDATE);
    storage.enterTerm(storage.term() + 1);
    storage.voteFor(node.id());
    votes.add(node.id());
    Message request = new RaftMessage.RequestVote(storage.term(), storage.last());
    peers.forEach(peer -> node.send(peer, request));
    resetElectionTimer();
  }

  private void onRequestVote(String candidate, RaftMessage.RequestVote request) {
    if (!storage.hasVoted() && request.last().compareTo(storage.last()) >= 0) {
      storage.voteFor(candidate);
      node.send(candidate, new RaftMessage.VoteGranted(storage.term()));
      resetElectionTimer();
    }
  }

  private void onVoteGranted(String voter) {
    votes.add(voter);
    if (votes.size() >= majority()) {
      become(Role.LEADER);
      node.cancelTimer(ELECTION_TIMER);
      peers.forEach(peer -> followers.put(peer, new Progress(storage.lastIndex())));
      // Inherited entries commit only together with one of this term.
      append(null);
    }
  }

  private boolean isPending(Message command) {
    return storage.entriesAfter(commitIndex).stream().map(Entry::command).anyMatch(command::equals);
  }

  private void append(Message command) {
    storage.append(new Entry(storage.term(), command));
    broadcast();
  }

  private void broadcast() {
    followers.forEach(this::replicate);
    node.setTimer(HEARTBEAT_TIMER, HEARTBEAT_MS);
  }

  /** Sends what has not been sent yet. If that is lost, the follower rejects the next heartbeat. */
  private void replicate(String follower, Progress progress) {
    long sent = progress.sentIndex;
    if (sent < storage.baseIndex()) {
      node.send(follower, new RaftMessage.InstallSnapshot(storage.term(), snapshot()));
      progress.sentIndex = commitIndex;
    } else {
      node.send(
          follower,
          new RaftMessage.AppendEntries(
              storage.term(), storage.position(sent), storage.entriesAfter(sent), commitIndex));
      progress.sentIndex = storage.lastIndex();
    }
  }

  private void onAppendEntries(String leader, RaftMessage.AppendEntries request) {
    become(Role.FOLLOWER);
    resetElectionTimer();
    if (!storage.matches(request.previous())) {
      node.send(leader, new RaftMessage.Rejected(storage.term(), commitIndex));
      return;
    }
    storage.merge(request.previous().index(), request.entries());
    long matchIndex = request.previous().index() + request.entries().size();
    commitTo(Math.min(request.commitIndex(), matchIndex));
    node.send(leader, new RaftMessage.Accepted(storage.term(), matchIndex));
  }

  private void onInstallSnapshot(String leader, Snapshot snapshot) {
    become(Role.FOLLOWER);
    resetElectionTimer();
    if (snapshot.last().index() > commitIndex) {
      storage.compact(snapshot);
      restore(snapshot);
    }
    node.send(leader, new RaftMessage.Accepted(storage.term(), snapshot.last().index()));
  }

  private void onAccepted(String follower, RaftMessage.Accepted reply) {
    Progress progress = followers.get(follower);
    progress.matchIndex = Math.max(progress.matchIndex, reply.matchIndex());
    long index = highestIndexOnMajority();
    // An entry of an earlier term may be overwritten even if a majority has it (section 5.4.2).
    if (index > commitIndex && storage.entry(index).term() == storage.term()) {
      commitTo(index);
    }
  }

  private void onRejected(String follower, RaftMessage.Rejected reply) {
    Progress progress = followers.get(follower);
    progress.sentIndex = Math.max(progress.matchIndex, reply.commitIndex());
    replicate(follower, progress);
  }

  private long highestIndexOnMajority() {
    List<Long> indexes = new ArrayList<>(List.of(storage.lastIndex()));
    followers.values().forEach(progress -> indexes.add(progress.matchIndex));
    indexes.sort(Comparator.reverseOrder());
    return indexes.get(majority() - 1);
  }

  private void commitTo(long index) {
    while (commitIndex < index) {
      Message command = storage.entry(++commitIndex).command();
      if (command != null) {
        R result = machine.apply(command);
        if (role == Role.LEADER) {
          listener.onResult(result);
        }
      }
    }
    if (commitIndex - storage.baseIndex() >= ENTRIES_PER_SNAPSHOT) {
      storage.compact(snapshot());
    }
  }

  private Snapshot snapshot() {
    return new Snapshot(storage.position(commitIndex), machine.snapshot());
  }

  private void restore(Snapshot snapshot) {
    machine.restore(snapshot.state());
    commitIndex = snapshot.last().index();
  }
}
