import { renewed } from '../../../kernel/data/renewed.ts';
import type { CallOutcome } from '../../../replication/sessions/session-messages.ts';
import type { StoreRefusal, StoreRequest } from '../command_pb.ts';
import { refuse } from '../refusal.ts';
import type { Blocker } from '../shard.ts';
import { type AbortSignalLike, onAbort } from './abort.ts';
import {
  NoLeaderError,
  OverloadedError,
  ShardUnavailableError,
  ShardUnknownOutcomeError,
  UnavailableError,
  UnknownOutcomeError,
} from './errors.ts';

/** The client name that a member uses for the process in which it is embedded. */
export const OWN_PROCESS = 'own process';

interface PendingCall<Reply> {
  readonly resolve: (response: Reply | StoreRefusal) => void;
  readonly reject: (error: Error) => void;
  readonly stopListening: (() => void) | undefined;
  /** True for a read. A read that gets no reply had no effect, while a write has an unknown outcome. */
  readonly isQuery: boolean;
}

/**
 * Tracks the calls in flight through a Multi-Paxos session client (which sends and retries them), and settles each
 * call's promise when the call ends.
 */
export class PendingCalls<Reply> {
  /** Called when a write is cancelled or ends without a reply from a leader. */
  onFailedWrite: () => void = () => undefined;
  #pending = new Map<number, PendingCall<Reply>>();
  #nextId = 1;

  get size(): number {
    return this.#pending.size;
  }

  /**
   * Assigns an id, sends the call, and resolves with its reply.
   * @param cancel  called if the signal aborts, so that the session client stops retrying
   */
  start(
    isQuery: boolean,
    signal: AbortSignalLike | undefined,
    send: (id: number) => void,
    cancel: (id: number) => void,
  ): Promise<Reply | StoreRefusal> {
    const id = this.#nextId;
    this.#nextId += 1;
    return new Promise((resolve, reject) => {
      const stopListening =
        signal &&
        onAbort(signal, () => {
          this.#pending.delete(id);
          cancel(id);
          if (!isQuery) this.onFailedWrite();
          reject(signal.reason);
        });
      this.#pending = renewed(this.#pending, id).set(id, { resolve, reject, stopListening, isQuery });
      send(id);
    });
  }

  /**
   * Resolves or rejects the promise of the call that has ended.
   * @param why  the error to reject with instead of the generic one for the outcome
   */
  settle(
    outcome: CallOutcome & { readonly blocker?: Blocker | undefined },
    why: UnavailableError | UnknownOutcomeError | null = null,
  ): void {
    const pending = this.#pending.get(outcome.id);
    if (pending === undefined) return;
    this.#pending.delete(outcome.id);
    pending.stopListening?.();
    if (outcome.type !== 'answered' && !pending.isQuery) this.onFailedWrite();
    switch (outcome.type) {
      case 'answered':
        return pending.resolve(outcome.reply as Reply);
      case 'unavailable':
        if (outcome.reason === 'noSpace') return pending.resolve(refuse('noSpace'));
        if (outcome.blocker !== undefined && outcome.reason === 'noLeader')
          return pending.reject(new ShardUnavailableError(outcome.blocker));
        return pending.reject(why ?? unavailable(outcome.reason));
      case 'unknownOutcome':
        if (outcome.blocker !== undefined) return pending.reject(new ShardUnknownOutcomeError(outcome.blocker));
        return pending.reject(why ?? new UnknownOutcomeError('the leader did not respond before the timeout'));
      default:
        return outcome satisfies never;
    }
  }

  /** Rejects all pending calls: reads as unavailable, and writes with an unknown outcome. */
  failAll(why: string): void {
    for (const { stopListening, reject, isQuery } of this.#pending.values()) {
      stopListening?.();
      reject(isQuery ? new UnavailableError(why) : new UnknownOutcomeError(why));
    }
    this.#pending.clear();
  }
}

/** Supplies random bytes: cryptographically secure ones on a real machine, seeded ones in a simulation. */
export interface RandomSource {
  randomBytes(count: number): Buffer;
}

/**
 * Gives a lease grant a random id if it has none. The id is chosen before the command is logged, so that all replicas
 * agree on it. It is positive, because 0 means no lease.
 */
export function withLeaseId<Request extends StoreRequest>(request: Request, random: RandomSource): Request {
  if (request.type !== 'leaseGrant' || request.id !== 0n) return request;
  return { ...request, id: (random.randomBytes(8).readBigUInt64BE() >> 1n) | 1n };
}

/** Returns the error for a call that has failed, with `why` in place of the usual cause. */
export function explainFailure(outcome: CallOutcome, why: string): UnavailableError | UnknownOutcomeError {
  if (outcome.type !== 'unavailable') return new UnknownOutcomeError(why);
  return unavailable(outcome.reason === 'overloaded' ? 'overloaded' : 'noLeader', why);
}

function unavailable(reason: 'noLeader' | 'overloaded', why?: string): UnavailableError {
  switch (reason) {
    case 'noLeader':
      return new NoLeaderError(why);
    case 'overloaded':
      return new OverloadedError(why ?? "the leader's request queue is full, or too long for this call's timeout");
    default:
      return reason satisfies never;
  }
}
