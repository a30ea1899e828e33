/** The streams between an instance's workers and the dispatchers in its member's thread. */
import type { QueueAddress, QueueStream, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import { deserializeError } from './thread-errors.ts';
import type { QueueCommand, QueueEvent } from './thread-protocol.ts';

export class ThreadQueues {
  readonly #post: (command: QueueCommand) => void;
  readonly #listeners = new Map<number, (message: ToWorker) => void>();
  #lastId = 0;

  constructor(post: (command: QueueCommand) => void) {
    this.#post = post;
  }

  open(queue: QueueAddress, hello: WorkerHello, onMessage: (message: ToWorker) => void): QueueStream {
    this.#lastId += 1;
    const stream = this.#lastId;
    this.#listeners.set(stream, onMessage);
    this.#post({ type: 'openQueue', stream, queue, hello });
    return {
      send: (message) => this.#post({ type: 'toDispatcher', stream, message }),
      close: () => this.#close(stream),
    };
  }

  receive({ stream, message, error }: QueueEvent): void {
    const onMessage = this.#listeners.get(stream);
    if (message.type === 'end') this.#close(stream);
    onMessage?.(error !== null && 'error' in message ? { ...message, error: deserializeError(error) } : message);
  }

  endAll(error: Error): void {
    for (const [stream, onMessage] of this.#listeners) {
      this.#close(stream);
      onMessage({ type: 'end', error });
    }
  }

  #close(stream: number): void {
    if (this.#listeners.delete(stream)) this.#post({ type: 'closeQueue', stream });
  }
}
