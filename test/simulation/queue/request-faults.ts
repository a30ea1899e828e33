/** Faults of single requests, which a simulated network rarely causes because the client hides them by resending. */
import type { Random } from '../../../src/kernel/random.ts';
import { refuse } from '../../../src/store/api/refusal.ts';
import { NativeBackend } from '../../../src/store/client/backends/native.ts';
import type { Clock } from '../../../src/store/client/kv/clock.ts';
import { UnavailableError, UnknownOutcomeError } from '../../../src/store/client/kv/errors.ts';
import { isIdempotent, needsSpace } from '../../../src/store/machine/validate.ts';

/** `heldReplies` also delays the client's later replies, which then arrive together and in order. */
export const REQUEST_FAULTS = [
  'slowRequest',
  'slowReply',
  'heldReplies',
  'lostRequest',
  'lostReply',
  'lateRequest',
] as const;
type RequestFault = (typeof REQUEST_FAULTS)[number];

const DELAYS_MS = [20, 200, 1_000, 4_000];
export const REQUEST_DELAY_MS_MAX = 2 * Math.max(...DELAYS_MS);

/** Intercepts the requests of all simulated clients until it is disposed. */
export class RequestFaults implements Disposable {
  /** The highest revision in any response so far. */
  revision = 0;
  /** Whether the store is over its quota, and refuses the requests that need space. */
  isFull = false;
  /** Share of the requests that suffer a fault. */
  share: number;
  /** The clock of the client that gets no faults. */
  exempt: Clock | null = null;
  /** Resolves when the requests that have failed so far, but are still on their way, have arrived. */
  lateRequests: Promise<unknown> = Promise.resolve();
  readonly #call = NativeBackend.prototype.call;

  constructor(random: Random, kinds: readonly RequestFault[], share: number) {
    this.share = share;
    const faults = this;
    const holds = new Map<Clock, Promise<void>>();
    NativeBackend.prototype.call = async function (request, signal) {
      const { clock } = this;
      const send = async (until: AbortSignal | undefined) => {
        if (faults.isFull && needsSpace(request)) return clock.wait(1).then(() => refuse('noSpace'));
        const response = await faults.#call.call(this, request, until);
        if (response.type === 'txn' || response.type === 'range') faults.observe(response.revision);
        await holds.get(clock);
        return response;
      };
      if (clock === faults.exempt || kinds.length === 0 || !random.chance(faults.share)) return send(signal);
      const delay = (): Promise<void> => clock.wait(random.between(0, random.pick(DELAYS_MS)));
      const fault = random.pick(kinds);
      if (fault === 'heldReplies') {
        holds.set(clock, delay());
        return send(signal);
      }
      if (fault === 'slowRequest') return delay().then(() => send(undefined));
      if (fault === 'slowReply') return send(signal).finally(delay);
      if (fault === 'lostReply') await send(signal);
      await delay();
      if (fault === 'lateRequest')
        faults.lateRequests = Promise.allSettled([faults.lateRequests, delay().then(() => send(undefined))]);
      const wasNotExecuted = isIdempotent(request) || (fault === 'lostRequest' && random.chance(0.5));
      throw wasNotExecuted ? new UnavailableError(`not executed: ${fault}`) : new UnknownOutcomeError(fault);
    };
  }

  observe(revision: number): void {
    this.revision = Math.max(this.revision, revision);
  }

  [Symbol.dispose](): void {
    NativeBackend.prototype.call = this.#call;
  }
}
