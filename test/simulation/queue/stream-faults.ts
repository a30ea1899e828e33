/** The faults of `request-faults.ts` for the messages between a worker and the dispatcher on a member. */
import type { QueueStream, ToDispatcher, ToWorker } from '../../../src/store/api/calls/queue-messages.ts';
import { UnknownOutcomeError } from '../../../src/store/client/kv/errors.ts';

/** The faults to apply to the next message on a client's stream. */
export interface MessageFaults {
  /** Returns the name of the fault, or null. */
  draw(): string | null;
  delay(): Promise<void>;
  /** Resolves when the client gets replies again. */
  held(): Promise<void> | undefined;
}

/**
 * A stream with injected faults. It keeps its order, so a slow message delays later ones. After a lost message nothing
 * more arrives in that direction, and the stream ends. The dispatcher learns of that only later, and may keep claiming
 * jobs until then.
 */
export class FaultyStream implements QueueStream {
  readonly #stream: QueueStream;
  readonly #faults: MessageFaults;
  #onMessage: ((message: ToWorker) => void) | null;
  #sent: Promise<void> = Promise.resolve();
  #received: Promise<void> = Promise.resolve();
  #losesRequests = false;
  #losesReplies = false;

  constructor(stream: QueueStream, faults: MessageFaults, onMessage: (message: ToWorker) => void) {
    this.#stream = stream;
    this.#faults = faults;
    this.#onMessage = onMessage;
  }

  send(message: ToDispatcher): void {
    this.#sent = this.#sent.then(async () => {
      if (this.#losesRequests) return;
      const fault = this.#faults.draw();
      if (fault === 'slowRequest') await this.#faults.delay();
      if (fault === 'lostRequest' || fault === 'lateRequest') {
        this.#losesRequests = true;
        await this.#break(fault);
        await this.#faults.delay();
      }
      if (fault !== 'lostRequest') this.#stream.send(message);
    });
  }

  receive(message: ToWorker): void {
    this.#received = this.#received.then(async () => {
      const fault = this.#losesReplies ? null : this.#faults.draw();
      if (fault === 'slowReply') await this.#faults.delay();
      if (fault === 'lostReply') {
        this.#losesReplies = true;
        void this.#break(fault);
      }
      await this.#faults.held();
      if (!this.#losesReplies) this.#deliver(message);
    });
  }

  close(): void {
    this.#onMessage = null;
    this.#sent = this.#sent.then(async () => {
      if (this.#losesReplies) await this.#faults.delay();
      this.#stream.close();
    });
  }

  async #break(fault: string): Promise<void> {
    await this.#faults.delay();
    this.#deliver({ type: 'end', error: new UnknownOutcomeError(fault) });
  }

  #deliver(message: ToWorker): void {
    const onMessage = this.#onMessage;
    if (message.type === 'end') this.close();
    onMessage?.(message);
  }
}
