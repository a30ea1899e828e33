package coterie;

import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;

/**
 * Refuses new threads. Most inherit this variable in their constructor, and the others are workers
 * of the common pool.
 */
public final class NoThreads extends InheritableThreadLocal<Boolean>
    implements ForkJoinPool.ForkJoinWorkerThreadFactory {
  private static final NoThreads VARIABLE = new NoThreads();

  /** Applies to the current thread. */
  static void enforce() {
    System.setProperty(
        "java.util.concurrent.ForkJoinPool.common.threadFactory", NoThreads.class.getName());
    VARIABLE.set(true);
  }

  @Override
  protected Boolean childValue(Boolean parent) {
    throw refusal();
  }

  @Override
  public ForkJoinWorkerThread newThread(ForkJoinPool pool) {
    throw refusal();
  }

  private static IllegalStateException refusal() {
    return new IllegalStateException(
        "a handler must not start threads, whose work would be lost or come in a random "
            + "order: do the work in the handler, or use setTimer");
  }
}
