/**
 * Stops the timers of an idle replica that is its group's only member, such as an embedded store.
 *
 * Such a replica sends heartbeats only to itself, to renew its leader lease and to poll `StateMachine.due`.
 *   1. After a heartbeat interval without work, it stops the heartbeats until just before `StateMachine.nextDueMs`.
 *   2. Once everything is flushed, it stops the flush timer too.
 *   3. Any work restarts both.
 *
 * Safety does not depend on this. To the other roles it looks like a late timer: the leader lease expires, and the next
 * read waits for a heartbeat. Groups with several members need the protocol in `quiescence.ts` instead.
 */
import { type Address, nodeOf } from '../../kernel/address.ts';
import type { Term } from '../leader/leader.ts';
import type { PaxosMessage, ReplicaTimer } from '../messages.ts';
import type { Replica } from '../replica.ts';
import { Role } from '../role.ts';

/** Message types that do not count as activity when they come from this node. */
const HOUSEKEEPING: ReadonlySet<PaxosMessage['type']> = new Set([
  'heartbeat',
  'heartbeatAck',
  'promiseKept',
  'flushed',
  'room',
]);

export class SoleMember extends Role {
  /** Whether the heartbeats are stopped. */
  isPaused = false;
  isFlushTimerOff = false;
  /** Whether this replica has had work since its last heartbeat. */
  wasBusy = true;

  /** Runs before the other roles handle a message. */
  onMessage(from: Address, { type }: PaxosMessage, replica: Replica): void {
    if (this.wasBusy || (HOUSEKEEPING.has(type) && nodeOf(from) === replica.node)) return;
    this.onWork(replica);
  }

  /** Runs before the other roles handle a timer. */
  onTimer(timer: ReplicaTimer, replica: Replica): void {
    if (timer !== 'flush' && (timer !== 'heartbeat' || this.isPaused)) this.onWork(replica);
  }

  /** Runs after each heartbeat. Returns true if it has stopped the heartbeats, or postponed the next one. */
  tryPause(term: Term, replica: Replica): boolean {
    const { leader, learner, reader, timing } = replica;
    const { voters, learners, format = 0 } = learner.membership;
    if (voters.length + learners.length > 1) return false;
    const isBusy = this.wasBusy || reader.unconfirmed.length > 0 || leader.hasWork(term, replica);
    this.wasBusy = false;
    if (isBusy) return false;
    // `due` is called only under the leader lease, so an earlier heartbeat must renew the lease first.
    const pauseMs = (learner.machine.nextDueMs?.(format) ?? 0) - timing.heartbeatMs - this.now();
    if (pauseMs <= timing.heartbeatMs) return false;
    this.isPaused = true;
    if (pauseMs < Number.POSITIVE_INFINITY) this.setTimer('heartbeat', pauseMs);
    return true;
  }

  /** Runs after the other roles have handled the flush timer. */
  onFlushTimer({ catchUp, learner }: Replica): void {
    if (!this.isPaused || learner.flushing || learner.chosen !== learner.lowWater || catchUp.offer !== null) return;
    this.isFlushTimerOff = true;
    this.cancelTimer('flush');
  }

  private onWork({ leader: { term }, limits }: Replica): void {
    this.wasBusy = true;
    if (!this.isPaused) return;
    this.isPaused = false;
    if (this.isFlushTimerOff) this.setTimer('flush', limits.flushMs);
    this.isFlushTimerOff = false;
    if (term === null) return;
    term.leaseMs = 0; // restart at the minimum lease length: the lease lapsed only because the member was idle
    term.awakeSinceMs = this.now();
    this.setTimer('heartbeat', 0);
  }
}
