import { NESTING_MAX } from '../../../api/wire.ts';
import { RequestError } from './errors.ts';

/** Maximum number of values in one request. It limits the time for which parsing blocks the event loop. */
const VALUES_MAX = 100_000;
/** A nested message takes up to two levels of JSON: an array and an object. */
const DEPTH_MAX = 2 * NESTING_MAX;

const [QUOTE, BACKSLASH, COMMA, OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = Buffer.from('"\\,{}[]');
const NO_BYTES = Buffer.alloc(0);

/**
 * Splits a request body into its top-level JSON values, wherever the body's chunks end. It only matches brackets and
 * quotes, and leaves all other validation to the parser.
 */
export class JsonSplitter {
  readonly #bytesMax: number;
  /** Holds the start of a value whose end has not arrived, in its first `#pendingBytes` bytes. */
  #pending: Buffer = NO_BYTES;
  #pendingBytes = 0;
  #depth = 0;
  #values = 0;
  #isInString = false;
  #isEscaped = false;

  /** @param bytesMax  maximum size of one value */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.#pending.length;
  }

  /**
   * Yields each value that `chunk` completes.
   * @throws RequestError  if a value exceeds a limit
   */
  *split(chunk: Buffer): Generator<Buffer> {
    for (let start = 0; start < chunk.length;) {
      if (this.#pendingBytes === 0 && isWhitespace(chunk[start])) {
        start += 1;
        continue;
      }
      const end = this.#findEnd(chunk, start);
      const part = chunk.subarray(start, end ?? chunk.length);
      if (this.#pendingBytes + part.length > this.#bytesMax)
        throw new RequestError('tooLarge', `a JSON request must be at most ${this.#bytesMax} bytes`);
      if (end === null) return this.#append(part);
      start = end;
      this.#values = 0;
      if (this.#pendingBytes === 0) yield part;
      else {
        this.#append(part);
        yield this.takeRest();
      }
    }
  }

  /** Returns the bytes that follow the last complete value, and forgets them. */
  takeRest(): Buffer {
    const rest = this.#pending.subarray(0, this.#pendingBytes);
    this.#pending = NO_BYTES;
    this.#pendingBytes = 0;
    return rest;
  }

  /** Returns the offset after the current value, or null if the value continues in the next chunk. */
  #findEnd(chunk: Buffer, start: number): number | null {
    for (let at = start; at < chunk.length; at += 1) {
      const byte = chunk[at];
      if (this.#isEscaped) this.#isEscaped = false;
      else if (this.#isInString) {
        this.#isEscaped = byte === BACKSLASH;
        this.#isInString = byte !== QUOTE;
      } else if (byte === QUOTE) this.#isInString = true;
      else if (byte === COMMA) this.#countValue();
      else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
        this.#countValue();
        this.#depth += 1;
        if (this.#depth > DEPTH_MAX)
          throw new RequestError('malformed', `a JSON request must be nested at most ${DEPTH_MAX} levels deep`);
      } else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) {
        this.#depth = Math.max(0, this.#depth - 1);
        if (this.#depth === 0) return at + 1;
      } else if (this.#depth === 0 && isWhitespace(byte)) return at + 1;
    }
    return null;
  }

  #countValue(): void {
    this.#values += 1;
    if (this.#values > VALUES_MAX)
      throw new RequestError('tooLarge', `a JSON request must have at most ${VALUES_MAX} values`);
  }

  /** Copies the bytes, because a list of chunks would retain a whole socket buffer for each. */
  #append(part: Buffer): void {
    const length = this.#pendingBytes + part.length;
    if (length > this.#pending.length) {
      const larger = Buffer.allocUnsafe(Math.min(2 * length, this.#bytesMax));
      this.#pending.copy(larger, 0, 0, this.#pendingBytes);
      this.#pending = larger;
    }
    part.copy(this.#pending, this.#pendingBytes);
    this.#pendingBytes = length;
  }
}

function isWhitespace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}
