import coterie.Message;

/**
 * A deterministic service that {@link Raft} can replicate.
 *
 * @param <R> the result of a command
 */
interface StateMachine<R> {
  R apply(Message command);

  /** Returns an immutable copy of everything that affects later results. */
  Object snapshot();

  void restore(Object snapshot);
}
