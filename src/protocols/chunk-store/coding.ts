import { decode } from '../../kernel/data/decode.ts';
import { encode } from '../../kernel/data/encode.ts';

/** A copy of a chunk, half of it, or the parity of the halves. `length` is the size of the whole chunk in bytes. */
export interface Piece {
  readonly length: number;
  readonly bytes: Uint8Array;
}

/** Encodes a chunk as numbered pieces, one for each chunkserver that may have to store it. */
interface Coding {
  pieceOf(chunk: string, number: number): Piece;
  /** Rebuilds a chunk from pieces by number. Returns null if they are too few. */
  join(pieces: ReadonlyMap<number, Piece>): string | null;
}

export type CodingName = 'copies' | 'parity';

/** Number of pieces of the parity coding that are not copies. */
export const PARITY_PIECES = 3;

const xor = (a: Uint8Array, b: Uint8Array): Uint8Array => a.map((byte, at) => byte ^ (b[at] ?? 0));

const whole = (chunk: string): Piece => {
  const bytes = encode(chunk);
  return { length: bytes.length, bytes };
};

const textOf = (bytes: Uint8Array): string => String(decode(bytes));

export const CODINGS: Readonly<Record<CodingName, Coding>> = {
  /** Every piece is a copy, as in the paper. Three take three times the space, and tolerate the loss of any two. */
  copies: {
    pieceOf: whole,
    join: (pieces) => {
      const [copy] = pieces.values();
      return copy === undefined ? null : textOf(copy.bytes);
    },
  },
  /** Two halves and their parity take 1.5 times the space, and tolerate the loss of any one. Further pieces are copies. */
  parity: {
    pieceOf: (chunk, number) => {
      const { length, bytes } = whole(chunk);
      const half = Math.ceil(length / 2);
      const [first, second] = [bytes.slice(0, half), new Uint8Array(half)];
      second.set(bytes.subarray(half));
      return { length, bytes: [first, second, xor(first, second)][number] ?? bytes };
    },
    join: (pieces) => {
      const copy = [...pieces].find(([number]) => number >= PARITY_PIECES)?.[1];
      if (copy !== undefined) return textOf(copy.bytes);
      const [first, second, parity] = [pieces.get(0), pieces.get(1), pieces.get(2)];
      const left = first?.bytes ?? (second && parity && xor(second.bytes, parity.bytes));
      const right = second?.bytes ?? (first && parity && xor(first.bytes, parity.bytes));
      const length = first?.length ?? second?.length ?? 0;
      return left && right ? textOf(Uint8Array.of(...left, ...right).subarray(0, length)) : null;
    },
  },
};
