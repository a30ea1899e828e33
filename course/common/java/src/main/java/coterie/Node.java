package coterie;

import java.util.ArrayList;
import java.util.List;

/**
 * The base class of each role. The fields of your subclass are the node's state: they are saved
 * after each event, and restored before the next one. What a handler requests happens after it
 * returns.
 */
public abstract class Node {
  /** The event that the node is handling, or null. */
  Step step;

  /** Runs when the node boots. After a crash, records has what it persisted, oldest first. */
  protected void onStart(List<Object> records) {}

  /** Handles a message. */
  protected abstract void onMessage(String src, Message message);

  /** Handles a timer that the node has set. */
  protected void onTimer(String name) {
    throw new IllegalStateException(
        "the timer '" + name + "' fired, but " + getClass().getSimpleName() + " has no onTimer");
  }

  /** Returns the node's name. */
  public final String id() {
    return step().node;
  }

  /** Returns the node's configuration as a record, which may leave out fields. */
  public final <T> T config(Class<T> type) {
    return type.cast(Decoder.decodeLeniently(step().config, type, "the configuration"));
  }

  /** Sends a copy of a message. The network may lose, delay, duplicate or reorder it. */
  public final void send(String dest, Message message) {
    if (dest == null || message == null) {
      throw new NullPointerException("cannot send " + message + " to " + dest);
    }
    step().send(dest, Encoder.encode(message, Message.class, "the message"));
  }

  /** Calls onTimer once, after a delay in virtual time. Restarts a pending timer of that name. */
  public final void setTimer(String name, long ms) {
    setTimer(name, ms, ms);
  }

  /** Sets a timer with a random delay in a range. */
  public final void setTimer(String name, long minMs, long maxMs) {
    step().changeTimer(name, "\"ms\":" + minMs + ",\"max_ms\":" + maxMs);
  }

  /** Cancels the timer of that name, if it is pending. */
  public final void cancelTimer(String name) {
    step().changeTimer(name, "\"cancel\":true");
  }

  /** Appends a copy to the node's disk. It is durable before any message of this handler leaves. */
  public final void persist(Object record) {
    step().records.add(Encoder.encode(record, Object.class, "the record"));
  }

  /** Replaces all records on the node's disk, atomically. */
  public final void checkpoint(List<?> records) {
    step().checkpoint = Encoder.encode(new ArrayList<>(records), List.class, "the checkpoint");
    step().records.clear();
  }

  private Step step() {
    if (step == null || step.thread != Thread.currentThread()) {
      throw new IllegalStateException(
          "a node works only in its handlers: not in a constructor, a field's initializer, "
              + "another thread or a later event. Set up the state in onStart");
    }
    return step;
  }
}
