import { renewed } from '../../../kernel/data/renewed.ts';
import { BelowHorizonError } from '../../api/calls/errors.ts';
import { explainFailure, OWN_PROCESS, PendingCalls } from '../../api/calls/pending-calls.ts';
import type { Blocker } from '../../api/shard.ts';
import type { GatewayMessage } from '../../machine/node.ts';
import { GATEWAY } from '../../machine/process-names.ts';
import { EVERYTHING, range } from '../../machine/requests.ts';
import { isIdempotent } from '../../machine/validate.ts';
import { ROUTER } from '../../sharding/map.ts';
import type { Job } from '../../sharding/router/jobs.ts';
import type { RouterOutput } from '../../sharding/router/router.ts';
import type { CallOptions } from '../api.ts';
import type { Lifecycle } from '../lifecycle.ts';
import { deliverRequest, type MemberNode } from '../node.ts';
import type { Execution, MemberContext } from './keyspace.ts';

export const TIMEOUT_DEFAULT_MS = 5_000;

/** A linearizable read whose result is ignored. Once it returns, the local core replica has applied every earlier write. */
const READ_BARRIER = { type: 'query', query: range(EVERYTHING.key), consistency: 'linearizable' } as const;

/**
 * Batch sizes for delivery to the router. It normally receives all queued requests in one batch, so that the reads
 * share a revision that precedes the writes queued after them. A single-member store assigns revisions in order anyway,
 * so its calls that are exempt from flow control use smaller batches, and do not time out behind each other.
 */
const ROUTED = { batchMax: Number.POSITIVE_INFINITY };
const ROUTED_EXEMPT = { batchMax: 256 };

interface DispatcherHooks {
  readonly onFailedWrite: () => void;
  /**
   * Returns a description of the current disk stall, or null if there is none.
   * @param isBlocked  whether the call has waited for a group that seems to be down
   */
  readonly describeHoldUp: (isBlocked: boolean) => string | null;
}

/**
 * A promise interface to the two message-driven processes that execute a member's requests: the gateway, which submits
 * them to the core group, and the router, which sends them to the shards.
 */
export class Dispatcher {
  readonly #calls = new PendingCalls<Execution>();
  /** The `onBlocked` callbacks of the calls in flight, by call id. */
  #blockedListeners = new Map<number, (blocker: Blocker) => void>();
  /** The `onReleased` callbacks of the jobs that are still in the router, by call id. */
  #releaseListeners = new Map<number, () => void>();
  readonly #node: MemberNode;
  readonly #core: MemberContext['core'];
  readonly #lifecycle: Lifecycle;
  readonly #describeHoldUp: DispatcherHooks['describeHoldUp'];

  constructor({ node, core, lifecycle }: MemberContext, { onFailedWrite, describeHoldUp }: DispatcherHooks) {
    this.#describeHoldUp = describeHoldUp;
    this.#core = core;
    this.#node = node;
    this.#lifecycle = lifecycle;
    this.#calls.onFailedWrite = onFailedWrite;
  }

  /**
   * Returns whether a client bypasses flow control, as the own process of a single-member store does. That process's
   * other work delays replies, which would be mistaken for congestion, and throttling it would protect no network link
   * or peer.
   */
  isExempt(client: string | undefined): boolean {
    const { voters, learners } = this.#core.learner.membership;
    return client === OWN_PROCESS && voters.length + learners.length <= 1;
  }

  /**
   * Restarts the timeouts of a single-member store's in-process calls while execution is waiting for disk reads. Those
   * calls are making progress and will succeed. If the log stalls, execution stops, so the calls still time out.
   */
  restartTimeoutsIfCold(): void {
    if (this.#core.learner.isWaitingForDisk && this.isExempt(OWN_PROCESS))
      this.#node.deliver(GATEWAY, { type: 'restartTimeouts' });
  }

  sendToCore(message: GatewayMessage, options: CallOptions): Promise<Execution> {
    const { signal, timeoutMs = TIMEOUT_DEFAULT_MS, client } = options;
    const isRenewal = message.type === 'question' && message.isExempt === true;
    const pacing = isRenewal || message === READ_BARRIER ? null : { signal };
    // Pacing already limits in-process reads. Applying flow control to them as well would let the program's writes
    // overtake them.
    const isPacedRead = message.type === 'query' && client === OWN_PROCESS && this.#node.deliverCall !== undefined;
    const isExempt = message.isExempt || isPacedRead || this.isExempt(client);
    return this.#calls.start(
      message.type !== 'call',
      signal,
      (id) => deliverRequest(this.#node, GATEWAY, { ...message, id, timeoutMs, client, isExempt }, pacing),
      (id) => this.#node.deliver(GATEWAY, { type: 'cancel', id }),
    );
  }

  /** Waits until the local core replica has applied every write that the core acknowledged before the call. */
  async catchUpWithCore(options: CallOptions): Promise<void> {
    this.#lifecycle.throwIfStopped();
    await this.sendToCore(READ_BARRIER, options);
  }

  /**
   * Submits a job to the router. Throws synchronously if the member has stopped or the signal has already aborted.
   * @param onBlocked  called if the job keeps waiting for a group that is down; see `RouterOutput`
   * @param onReleased  called when a request with `bytes` has left the router, which may be after its caller has given
   * up
   */
  sendToRouter<Reply>(
    job: Job,
    { signal, timeoutMs = TIMEOUT_DEFAULT_MS }: CallOptions,
    onBlocked?: (blocker: Blocker) => void,
    onReleased?: () => void,
  ): Promise<Reply> {
    this.#lifecycle.throwIfStopped();
    signal?.throwIfAborted();
    const isPaced = job.type === 'request' && job.request.type !== 'leaseKeepAlive';
    const pacing = isPaced ? (job.isExempt ? ROUTED_EXEMPT : ROUTED) : null;
    return this.#calls.start(
      job.type === 'request' ? isIdempotent(job.request) : job.type !== 'order',
      signal,
      (id) => {
        if (onBlocked !== undefined) this.#blockedListeners = renewed(this.#blockedListeners, id).set(id, onBlocked);
        if (onReleased !== undefined) this.#releaseListeners = renewed(this.#releaseListeners, id).set(id, onReleased);
        deliverRequest(this.#node, ROUTER, { type: 'route', id, job, timeoutMs }, pacing);
      },
      (id) => {
        this.#blockedListeners.delete(id);
        deliverRequest(this.#node, ROUTER, { type: 'cancel', id }, pacing);
      },
    ) as Promise<Reply>;
  }

  /** Settles the promise of the call whose result the gateway or the router has just reported. */
  onOutcome(outcome: RouterOutput): void {
    if (outcome.type === 'blocked') return this.#blockedListeners.get(outcome.id)?.(outcome.blocker);
    this.#blockedListeners.delete(outcome.id);
    this.#settle(outcome);
    if (outcome.isDetached) return;
    this.#releaseListeners.get(outcome.id)?.();
    this.#releaseListeners.delete(outcome.id);
  }

  /**
   * Settles a call. During a disk stall, its error blames the disk, and not a leader or a group that seems to be down.
   */
  #settle(outcome: Exclude<RouterOutput, { readonly type: 'blocked' }>): void {
    if (outcome.routerStamp !== undefined)
      return this.#calls.settle(outcome, new BelowHorizonError(outcome.routerStamp));
    const why = outcome.type === 'answered' ? null : this.#describeHoldUp(outcome.blocker !== undefined);
    if (why === null) this.#calls.settle(outcome);
    else this.#calls.settle({ ...outcome, blocker: undefined }, explainFailure(outcome, why));
  }

  /** Rejects all calls in flight: reads as not executed, writes with an unknown outcome. */
  failAll(reason: string): void {
    this.#blockedListeners.clear();
    for (const onReleased of this.#releaseListeners.values()) onReleased();
    this.#releaseListeners.clear();
    this.#calls.failAll(reason);
  }
}
