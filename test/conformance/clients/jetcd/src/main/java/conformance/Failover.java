package conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import io.etcd.jetcd.watch.WatchEvent;
import io.etcd.jetcd.watch.WatchResponse;
import java.io.File;
import java.nio.channels.ClosedChannelException;
import java.time.Instant;
import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;

/** Uses jetcd before and after jetcd_test.go kills the member that it is connected to. */
public final class Failover {
  private static final int PATIENCE_SECONDS = 120;
  private static final int ATTEMPT_SECONDS = 10;
  private static final int TTL_SECONDS = 30;
  private static final int INCREMENTS = 10;
  private static final ByteSequence COUNTER = bytes("app/counter");
  private static final ByteSequence LOCK = bytes("app/lock");
  private static final ByteSequence ELECTION = bytes("app/election");

  private final Client client;
  private final BlockingQueue<WatchEvent> events = new LinkedBlockingQueue<>();
  private final BlockingQueue<LeaseKeepAliveResponse> renewals = new LinkedBlockingQueue<>();
  private volatile long watchedRevision;
  private int count;

  private Failover(Client client) {
    this.client = client;
  }

  /** Takes the directory of the certificates, and the members' URLs with the leader's first. */
  public static void main(String[] args) {
    var urls = Arrays.copyOfRange(args, 1, args.length);
    int status = 0;
    try (var client = connect(args[0], urls, "secret");
        var mistaken = connect(args[0], urls, "wrong")) {
      checkRefused(() -> mistaken.getKVClient().get(COUNTER), "authentication failed");
      new Failover(client).run();
    } catch (Exception | AssertionError failure) {
      failure.printStackTrace();
      status = 1;
    }
    System.exit(status); // The client's threads can outlive it.
  }

  private static Client connect(String certs, String[] urls, String password) throws SSLException {
    return Client.builder()
        .endpoints(urls)
        .loadBalancerPolicy("pick_first")
        .authority("localhost")
        .user(bytes("app"))
        .password(bytes(password))
        .sslContext(
            tls ->
                tls.trustManager(new File(certs, "ca.pem"))
                    .keyManager(new File(certs, "nobody.pem"), new File(certs, "nobody.key")))
        .build();
  }

  private void run() throws Exception {
    watch();
    incrementAndWatch();
    long lease = retry(() -> client.getLeaseClient().grant(TTL_SECONDS)).getID();
    client.getLeaseClient().keepAlive(lease, Observers.observer(renewals::add));
    final long firstMember = receive(renewals).getHeader().getMemberId();
    retry(() -> client.getLockClient().lock(LOCK, lease));
    retry(() -> client.getElectionClient().campaign(ELECTION, lease, bytes("first")));

    System.out.println("kill the leader");
    System.in.readAllBytes();

    incrementAndWatch();
    renewals.clear();
    check(receive(renewals).getHeader().getMemberId() != firstMember, "another member renews");
    var leader = retry(() -> client.getElectionClient().leader(ELECTION)).getKv();
    check(leader.getValue().equals(bytes("first")), "the election keeps its leader");
    handOverLock(lease);
    checkRefused(() -> client.getKVClient().get(bytes("forbidden")), "permission denied");
  }

  private void watch() {
    var options = WatchOption.builder().withRevision(watchedRevision + 1).build();
    client.getWatchClient().watch(COUNTER, options, this::onEvents, this::onWatchError);
  }

  private void onEvents(WatchResponse response) {
    for (var event : response.getEvents()) {
      watchedRevision = event.getKeyValue().getModRevision();
      events.add(event);
    }
  }

  /**
   * A watch resumes by itself, unless a request was written just as its connection closed. gRPC
   * then reports UNKNOWN and jetcd gives up, also against etcd.
   */
  private void onWatchError(Throwable error) {
    System.err.println("the watch was interrupted: " + error);
    if (error instanceof EtcdException failure
        && failure.getErrorCode() == ErrorCode.UNKNOWN
        && failure.getCause() instanceof ClosedChannelException) {
      watch();
    }
  }

  /** Each transaction compares the version, so a retry cannot count twice. */
  private void incrementAndWatch() throws Exception {
    for (int done = 0; done < INCREMENTS; done++) {
      var isCurrent = new Cmp(COUNTER, Cmp.Op.EQUAL, CmpTarget.version(count));
      var value = bytes(Integer.toString(++count));
      var put = Op.put(COUNTER, value, PutOption.DEFAULT);
      retry(() -> client.getKVClient().txn().If(isCurrent).Then(put).commit());
      check(receive(events).getKeyValue().getValue().equals(value), "the watch sees " + count);
    }
  }

  private void handOverLock(long holderLease) throws Exception {
    var locks = client.getLockClient();
    var prefix = GetOption.builder().isPrefix(true).build();
    var held = retry(() -> client.getKVClient().get(LOCK, prefix)).getKvs();
    boolean isKept = held.size() == 1 && held.getFirst().getLease() == holderLease;
    check(isKept, "the lock keeps its holder");
    long lease = retry(() -> client.getLeaseClient().grant(PATIENCE_SECONDS)).getID();
    var waiter = locks.lock(LOCK, lease);
    incrementAndWatch();
    check(!waiter.isDone(), "a second caller waits for the lock");
    retry(() -> locks.unlock(held.getFirst().getKey()));
    waiter.get(PATIENCE_SECONDS, SECONDS);
  }

  private static <T> T retry(Supplier<Future<T>> call) throws Exception {
    var deadline = Instant.now().plusSeconds(PATIENCE_SECONDS);
    while (true) {
      try {
        return call.get().get(ATTEMPT_SECONDS, SECONDS);
      } catch (ExecutionException | TimeoutException failure) {
        if (Instant.now().isAfter(deadline)) {
          throw failure;
        }
        Thread.sleep(100);
      }
    }
  }

  private static <T> T receive(BlockingQueue<T> queue) throws InterruptedException {
    T received = queue.poll(PATIENCE_SECONDS, SECONDS);
    check(received != null, "the stream delivers a message");
    return received;
  }

  private static void checkRefused(Supplier<Future<?>> call, String reason) throws Exception {
    try {
      call.get().get(PATIENCE_SECONDS, SECONDS);
    } catch (ExecutionException failure) {
      for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
        if (cause.toString().contains(reason)) {
          return;
        }
      }
      throw failure;
    }
    throw new AssertionError("expected a refusal: " + reason);
  }

  private static void check(boolean holds, String expectation) {
    if (!holds) {
      throw new AssertionError("expected that " + expectation);
    }
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
