/** Faults of single requests, which a simulated network rarely causes because the client hides them by resending. */
import type { Random } from '../../../src/kernel/random.ts';
import type { StoreRefusal, StoreRequest, StoreResponse } from '../../../src/store/api/command_pb.ts';
import { refuse } from '../../../src/store/api/refusal.ts';
import { NativeBackend } from '../../../src/store/client/backends/native.ts';
import type { Clock } from '../../../src/store/client/kv/clock.ts';
import { UnavailableError, UnknownOutcomeError } from '../../../src/store/client/kv/errors.ts';
import { isIdempotent, needsSpace } from '../../../src/store/machine/validate.ts';
import { RunningMember } from '../../../src/store/server/member/member.ts';
import { FaultyStream, type MessageFaults } from './stream-faults.ts';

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

/** Where the dispatcher of a worker runs. With `mixed`, that is drawn for each stream. */
export const PLACEMENTS = ['member', 'worker', 'mixed'] as const;
export type Placement = (typeof PLACEMENTS)[number];

/** Prefix of the client name under which a member's dispatchers call that member, for queues outside a namespace. */
const DISPATCHERS = 'queues of ';

/** The sender of a request, identified by its clock: a client, or a member's dispatchers. */
type Caller = Pick<Clock, 'wait'>;

const DELAYS_MS = [20, 200, 1_000, 4_000];
export const REQUEST_DELAY_MS_MAX = 2 * Math.max(...DELAYS_MS);

/** Intercepts the requests and streams of all simulated clients, and the requests of members' dispatchers, until it is disposed. */
export class RequestFaults implements Disposable {
  /** The highest revision in any response so far. */
  revision = 0;
  /** Whether the store is over its quota, and refuses the requests that need space. */
  isFull = false;
  /** Share of the requests that suffer a fault. */
  share: number;
  /** The clock of the client that gets no faults. */
  exempt: Clock | null = null;
  /** Resolves when all requests that have failed for their callers, but are still in flight, have arrived. */
  lateRequests: Promise<unknown> = Promise.resolve();
  readonly #call = NativeBackend.prototype.call;
  readonly #openQueue = NativeBackend.prototype.openQueue;
  readonly #memberCall = RunningMember.prototype.call;
  readonly #random: Random;
  readonly #kinds: readonly RequestFault[];
  /** For each caller whose replies are held back, a promise that resolves when they are released. */
  readonly #holds = new Map<Caller, Promise<void>>();

  constructor(random: Random, kinds: readonly RequestFault[], share: number, placement: Placement = 'member') {
    this.share = share;
    this.#random = random;
    this.#kinds = kinds;
    const faults = this;
    NativeBackend.prototype.call = function (request, signal) {
      return faults.#request(this.clock, request, signal, (until) => faults.#call.call(this, request, until));
    };
    NativeBackend.prototype.openQueue = function (queue, hello, onMessage) {
      if (placement === 'worker' || (placement === 'mixed' && random.chance(0.5))) return null;
      const stream = faults.#openQueue.call(this, queue, hello, (message) => {
        if (message.type === 'step') faults.observe(message.token);
        faulty?.receive(message);
      });
      const faulty: FaultyStream | null =
        stream && new FaultyStream(stream, faults.#forMessages(this.clock), onMessage);
      return faulty;
    };
    const dispatchers = new Map<RunningMember, Caller>();
    RunningMember.prototype.call = function (request, options) {
      const send = (signal: AbortSignal | undefined) => faults.#memberCall.call(this, request, { ...options, signal });
      if (options?.client !== DISPATCHERS) return faults.#memberCall.call(this, request, options);
      const caller = dispatchers.get(this) ?? { wait: (ms: number) => this.environment.sleep(ms) };
      dispatchers.set(this, caller);
      return faults.#request(caller, request, options.signal, send);
    };
  }

  observe(revision: number): void {
    this.revision = Math.max(this.revision, revision);
  }

  [Symbol.dispose](): void {
    NativeBackend.prototype.call = this.#call;
    NativeBackend.prototype.openQueue = this.#openQueue;
    RunningMember.prototype.call = this.#memberCall;
  }

  async #request<Response extends StoreResponse>(
    caller: Caller,
    request: StoreRequest,
    signal: AbortSignal | undefined,
    call: (signal: AbortSignal | undefined) => Promise<Response>,
  ): Promise<Response | StoreRefusal> {
    const send = async (until: AbortSignal | undefined): Promise<Response | StoreRefusal> => {
      if (this.isFull && needsSpace(request)) return caller.wait(1).then(() => refuse('noSpace'));
      const response = await call(until);
      if (response.type === 'txn' || response.type === 'range') this.observe(response.revision);
      await this.#holds.get(caller);
      return response;
    };
    const fault = this.#draw(caller);
    const delay = (): Promise<void> => this.#delay(caller);
    if (fault === null) return send(signal);
    if (fault === 'slowRequest') return delay().then(() => send(undefined));
    if (fault === 'slowReply') return send(signal).finally(delay);
    if (fault === 'lostReply') await send(signal);
    await delay();
    if (fault === 'lateRequest')
      this.lateRequests = Promise.allSettled([this.lateRequests, delay().then(() => send(undefined))]);
    const wasNotExecuted = isIdempotent(request) || (fault === 'lostRequest' && this.#random.chance(0.5));
    throw wasNotExecuted ? new UnavailableError(`not executed: ${fault}`) : new UnknownOutcomeError(fault);
  }

  #forMessages(caller: Caller): MessageFaults {
    return { draw: () => this.#draw(caller), delay: () => this.#delay(caller), held: () => this.#holds.get(caller) };
  }

  /**
   * Draws the fault for the caller's next request or message. `heldReplies` takes effect here, so null is returned for
   * it.
   */
  #draw(caller: Caller): RequestFault | null {
    if (caller === this.exempt || this.#kinds.length === 0 || !this.#random.chance(this.share)) return null;
    const fault = this.#random.pick(this.#kinds);
    if (fault !== 'heldReplies') return fault;
    this.#holds.set(caller, this.#delay(caller));
    return null;
  }

  #delay(caller: Caller): Promise<void> {
    return caller.wait(this.#random.between(0, this.#random.pick(DELAYS_MS)));
  }
}
