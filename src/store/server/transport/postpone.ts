import { Fifo } from '../../../kernel/fifo.ts';
import type { Call } from './call.ts';
import { CALL_BYTES } from './limits.ts';

/** After delivering this many buffered requests of one call, the member yields to its other clients. */
const REQUESTS_PER_TURN = 512;

/** Implements `Call.postpone`. The buffered messages count against the connection's memory budget. */
export class PostponedRequests {
  readonly #call: Call;
  readonly #isOpen: () => boolean;
  readonly #defer: (callback: () => void) => void;
  readonly #buffered = new Fifo<Uint8Array | 'end'>();
  /** The handler's own callbacks, saved while this class buffers requests. Otherwise null. */
  #handler: Pick<Call, 'onMessage' | 'onEnd'> | null = null;
  /** Number of postponements that have not been resumed. */
  #pauses = 0;
  /** Requests delivered since the last yield. A handler may postpone and resume many times within one turn. */
  #delivered = 0;

  /** @param defer  calls back in the next turn of the event loop */
  constructor(call: Call, isOpen: () => boolean, defer: (callback: () => void) => void) {
    this.#call = call;
    this.#isOpen = isOpen;
    this.#defer = defer;
  }

  postpone(): (first: () => void) => void {
    this.#pauses += 1;
    this.#startBuffering();
    return (first) => this.#resume(first);
  }

  #startBuffering(): void {
    const call = this.#call;
    this.#handler ??= { onMessage: call.onMessage, onEnd: call.onEnd };
    call.onMessage = (message) => {
      this.#buffered.push(message);
      call.hold(CALL_BYTES + message.length);
    };
    call.onEnd = () => this.#buffered.push('end');
  }

  #resume(first: () => void): void {
    const call = this.#call;
    this.#pauses -= 1;
    Object.assign(call, this.#handler);
    this.#handler = null;
    if (this.#isOpen()) first();
    while (this.#pauses === 0 && this.#isOpen()) {
      if (this.#delivered === REQUESTS_PER_TURN) return this.#yield();
      const next = this.#buffered.shift();
      if (next === undefined) return;
      if (next === 'end') return call.onEnd();
      this.#delivered += 1;
      call.hold(-(CALL_BYTES + next.length));
      call.onMessage(next);
    }
    if (this.#pauses > 0) this.#startBuffering();
  }

  #yield(): void {
    const resume = this.postpone();
    this.#delivered = 0;
    this.#defer(() => resume(() => {}));
  }
}
