import type { Failure } from '../call.ts';
import { type Exchange, respond } from '../http/exchange.ts';
import { COUNTED_BYTES_MAX } from '../limits.ts';
import { httpStatus, JSON_HEADERS, respondWithError, streamErrorLine } from './errors.ts';
import type { Route } from './schema.ts';
import { toJson } from './to-json.ts';

/** Estimated memory overhead of a queued response. */
const QUEUED_OVERHEAD_BYTES = 512;
/** A backlog of responses yields to the event loop after this many lines. */
const LINES_PER_TURN = 512;
/**
 * Maximum size of a buffered stream line. A longer line is converted twice, first only to measure it, so that it is
 * never in memory as a whole.
 */
const LINE_BYTES_MAX = 2 * 1024 * 1024;

interface QueuedResponse {
  readonly chunks: readonly Uint8Array[];
  readonly pieces: Generator<string, string>;
  /** The memory that counts against the budget. */
  readonly heldBytes: number;
  next: QueuedResponse | null;
}

/**
 * Writes the responses of one call as an HTTP response. It converts them only as fast as the client reads, and yields
 * to the event loop within a large one.
 *
 * A unary response is the whole body. A stream has one line for each response, `{"result":…}`, and a last line
 * `{"error":…}` if it fails. The HTTP status goes out with the first line, so a call that fails at once has an error
 * status.
 */
export class ResponseWriter {
  /** Number of JSON pieces converted so far, which serves as a progress counter for a stream. */
  progress = 0;
  readonly #exchange: Exchange;
  readonly #route: Route;
  readonly #onProgress: () => void;
  /**
   * Head and tail of the response queue. It is a linked list, because a client that stops reading can make the queue
   * too long for `Array.shift`.
   */
  #first: QueuedResponse | null = null;
  #last: QueuedResponse | null = null;
  #queuedBytes = 0;
  /** The generator that is sending a stream's current line, or null between lines. */
  #line: Generator<void, void> | null = null;
  /** How the call ended, or null until it has. */
  #outcome: Failure | 'ok' | null = null;
  #hasSentHeaders = false;
  #isYielding = false;
  #turnLines = 0;
  #isFinished = false;

  /** @param onProgress  called after the writer has continued by itself in a later turn of the event loop */
  constructor(exchange: Exchange, route: Route, onProgress: () => void) {
    this.#exchange = exchange;
    this.#route = route;
    this.#onProgress = onProgress;
  }

  get needsDrain(): boolean {
    return this.#first !== null || this.#exchange.needsDrain;
  }

  get heldBytes(): number {
    return this.#queuedBytes + this.#exchange.unsentBytes;
  }

  write(chunks: readonly Uint8Array[], length: number): void {
    const heldBytes = QUEUED_OVERHEAD_BYTES + (length > COUNTED_BYTES_MAX ? 0 : length);
    const response = { chunks, pieces: toJson(chunks, this.#route.response), heldBytes, next: null };
    if (this.#last === null) this.#first = response;
    else this.#last.next = response;
    this.#last = response;
    this.#queuedBytes += heldBytes;
    this.flush();
  }

  end(failure: Failure | undefined): void {
    this.#outcome = failure ?? 'ok';
    this.flush();
  }

  /** Sends as much as the client's speed and this turn of the event loop allow. */
  flush(): void {
    if (this.#isYielding || this.#isFinished || this.#exchange.isClosed) return;
    if (this.#route.streams === 'none') this.#flushUnary();
    else this.#flushStream();
  }

  #flushUnary(): void {
    if (this.#outcome === null) return; // the HTTP status is not known yet
    const response = this.#first;
    if (this.#outcome !== 'ok') {
      this.#isFinished = true;
      return respondWithError(this.#exchange, this.#outcome);
    }
    if (response === null) return this.#finish();
    if (this.#exchange.needsDrain) return;
    const { value, done } = response.pieces.next();
    if (done) this.#dequeue(response);
    if (done && !this.#hasSentHeaders) {
      this.#isFinished = true;
      return respond(this.#exchange, 200, JSON_HEADERS, Buffer.from(value));
    }
    this.#send(200, Buffer.from(value));
    if (done) this.#finish();
    else this.#yield();
  }

  #flushStream(): void {
    for (let response = this.#first; response !== null; response = this.#first) {
      if (this.#exchange.needsDrain) return;
      this.#line ??= this.#sendLine(response);
      this.progress += 1;
      if (!this.#line.next().done) return this.#yield();
      this.#line = null;
      this.#dequeue(response);
      if (this.#first !== null) this.#turnLines += 1;
      if (this.#turnLines === LINES_PER_TURN) return this.#yield();
    }
    if (this.#outcome === null) return;
    if (this.#outcome !== 'ok') this.#send(httpStatus(this.#outcome), streamErrorLine(this.#outcome));
    this.#finish();
  }

  /** A line must be one HTTP/1.1 chunk, because some clients, such as etcd3gw, parse each chunk by itself. */
  *#sendLine({ chunks, pieces }: QueuedResponse): Generator<void, void> {
    let line = '';
    let length = 0;
    for (const piece of toLine(pieces)) {
      if (length > 0) yield;
      length += Buffer.byteLength(piece);
      line = length > LINE_BYTES_MAX ? '' : line + piece;
    }
    if (length <= LINE_BYTES_MAX) return this.#send(200, Buffer.from(line));
    this.#sendHeaders(200);
    this.#exchange.beginChunk?.(length);
    for (const piece of toLine(toJson(chunks, this.#route.response))) {
      this.#exchange.write(Buffer.from(piece));
      yield;
    }
  }

  #dequeue({ heldBytes, next }: QueuedResponse): void {
    this.#first = next;
    if (next === null) this.#last = null;
    this.#queuedBytes -= heldBytes;
  }

  #yield(): void {
    this.#isYielding = true;
    this.#turnLines = 0;
    setImmediate(() => {
      this.#isYielding = false;
      this.flush();
      this.#onProgress();
    });
  }

  #send(status: number, bytes: Uint8Array): void {
    this.#sendHeaders(status);
    this.#exchange.write(bytes);
  }

  #sendHeaders(status: number): void {
    if (!this.#hasSentHeaders) this.#exchange.sendHeaders(status, JSON_HEADERS);
    this.#hasSentHeaders = true;
  }

  #finish(): void {
    this.#isFinished = true;
    this.#sendHeaders(200);
    this.#exchange.end();
  }
}

function* toLine(pieces: Generator<string, string>): Generator<string, void> {
  for (let start = '{"result":'; ; start = '') {
    const { value, done } = pieces.next();
    if (done) return yield `${start}${value}}\n`;
    yield start + value;
  }
}
