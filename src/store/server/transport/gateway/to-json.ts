/**
 * Converts an encoded response to JSON as etcd writes it: with etcd's field names, 64-bit integers as strings, bytes as
 * base64, enums by name, and no fields that have their default value. Fields that etcd does not have are left out.
 *
 * The conversion is one pass over the bytes, and can pause. A large range would otherwise block the event loop, and
 * might not fit in a string.
 */
import { assert } from '../../../../kernel/assert.ts';
import type { Field, FieldType, MessageType } from './schema.ts';

/** The conversion pauses after about this many characters. */
const PIECE_LENGTH = 128 * 1024;
const VARINT = 0;
const LENGTH_DELIMITED = 2;

/** Yields the JSON text of a message in pieces, and returns the last piece. */
export function* toJson(chunks: readonly Uint8Array[], type: MessageType): Generator<string, string> {
  const reader = new ChunkReader(chunks);
  const output = { text: '' };
  yield* writeMessage(reader, reader.length, type, output);
  return output.text;
}

/** Relies on our encoder, which writes the items of a repeated field consecutively and never packs them. */
function* writeMessage(
  reader: ChunkReader,
  end: number,
  { byNumber }: MessageType,
  output: { text: string },
): Generator<string, void> {
  let previous: Field | null = null;
  output.text += '{';
  while (reader.position < end) {
    const tag = Number(reader.varint());
    const wireType = tag & 7;
    assert(wireType === VARINT || wireType === LENGTH_DELIMITED, 'a response has a field of an unexpected wire type');
    const varint = reader.varint(); // the value, or its length
    const field = byNumber[tag >>> 3];
    if (field === undefined) {
      if (wireType === LENGTH_DELIMITED) reader.bytes(Number(varint));
      continue;
    }
    const { type, name, isRepeated } = field;
    if (varint === 0 && !isRepeated && type.kind !== 'message') continue;
    if (field === previous) output.text += ',';
    else
      output.text += `${previous === null ? '' : previous.isRepeated ? '],' : ','}"${name}":${isRepeated ? '[' : ''}`;
    previous = field;
    if (type.kind === 'message') yield* writeMessage(reader, reader.position + Number(varint), type, output);
    else output.text += scalarJson(reader, varint, type);
    if (output.text.length >= PIECE_LENGTH) {
      yield output.text;
      output.text = '';
    }
  }
  output.text += previous?.isRepeated ? ']}' : '}';
}

function scalarJson(reader: ChunkReader, varint: number | bigint, type: Exclude<FieldType, MessageType>): string {
  switch (type.kind) {
    case 'bool':
      return 'true';
    case 'uint32':
      return String(varint);
    case 'uint64':
      return `"${varint}"`;
    case 'int64':
      return `"${typeof varint === 'bigint' ? BigInt.asIntN(64, varint) : varint}"`;
    case 'enum':
      return JSON.stringify(type.names[Number(varint)] ?? Number(varint));
    case 'string':
      return JSON.stringify(reader.bytes(Number(varint)).toString());
    case 'bytes':
      return `"${reader.bytes(Number(varint)).toString('base64')}"`;
    default:
      return type satisfies never;
  }
}

/** Reads consecutive chunks as one message. `api/wire.ts` cannot do this, because its cursor is global. */
class ChunkReader {
  readonly length: number;
  position = 0;
  readonly #chunks: Iterator<Uint8Array, undefined>;
  #chunk: Buffer = Buffer.alloc(0);
  #at = 0;

  constructor(chunks: readonly Uint8Array[]) {
    this.length = chunks.reduce((length, chunk) => length + chunk.length, 0);
    this.#chunks = chunks.values();
  }

  /** Returns a bigint only if the value is too large for a number. */
  varint(): number | bigint {
    let low = 0;
    for (let scale = 1; scale < 2 ** 49; scale *= 128) {
      const byte = this.#byte();
      low += (byte & 0x7f) * scale;
      if (byte < 0x80) return low;
    }
    return BigInt(low) + (BigInt(this.varint()) << 49n);
  }

  bytes(length: number): Buffer {
    const first = this.#take(length);
    if (first.length === length) return first;
    const parts = [first];
    for (let missing = length - first.length; missing > 0;) {
      this.#nextChunk();
      const part = this.#take(missing);
      parts.push(part);
      missing -= part.length;
    }
    return Buffer.concat(parts);
  }

  #take(lengthMax: number): Buffer {
    const part = this.#chunk.subarray(this.#at, this.#at + lengthMax);
    this.#at += part.length;
    this.position += part.length;
    return part;
  }

  #byte(): number {
    while (this.#at === this.#chunk.length) this.#nextChunk();
    this.#at += 1;
    this.position += 1;
    return this.#chunk[this.#at - 1] as number;
  }

  #nextChunk(): void {
    const { value } = this.#chunks.next();
    assert(value !== undefined, 'a response ends inside a field');
    this.#chunk = Buffer.from(value.buffer, value.byteOffset, value.length);
    this.#at = 0;
  }
}
