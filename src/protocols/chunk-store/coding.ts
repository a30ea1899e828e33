import { decode } from '../../kernel/data/decode.ts';
import { encode } from '../../kernel/data/encode.ts';

/** A copy of a chunk, half of it, or the parity of the halves. `length` is the size of the whole chunk in bytes. */
export interface Piece {
  readonly length: number;
  readonly bytes: Uint8Array;
}

/** Encodes a chunk as three pieces. */
export interface Coding {
  readonly piecesNeeded: number;
  split(chunk: string): readonly Piece[];
  /** Missing pieces are undefined. Returns null if too few are left. */
  join(pieces: readonly (Piece | undefined)[]): string | null;
}

const xor = (a: Uint8Array, b: Uint8Array): Uint8Array => a.map((byte, at) => byte ^ (b[at] ?? 0));

const whole = (chunk: string): Piece => {
  const bytes = encode(chunk);
  return { length: bytes.length, bytes };
};

const textOf = (bytes: Uint8Array): string => String(decode(bytes));

export const CODINGS: Readonly<Record<'copies' | 'parity', Coding>> = {
  /** Three replicas take three times the space, and tolerate the loss of any two. */
  copies: {
    piecesNeeded: 1,
    split: (chunk) => [whole(chunk), whole(chunk), whole(chunk)],
    join: (pieces) => {
      const piece = pieces.find((each) => each !== undefined);
      return piece === undefined ? null : textOf(piece.bytes);
    },
  },
  /** Two halves and their parity take 1.5 times the space, and tolerate the loss of any one. */
  parity: {
    piecesNeeded: 2,
    split: (chunk) => {
      const { length, bytes } = whole(chunk);
      const half = Math.ceil(length / 2);
      const [first, second] = [bytes.slice(0, half), new Uint8Array(half)];
      second.set(bytes.subarray(half));
      return [first, second, xor(first, second)].map((each) => ({ length, bytes: each }));
    },
    join: ([first, second, parity]) => {
      const left = first?.bytes ?? (second && parity && xor(second.bytes, parity.bytes));
      const right = second?.bytes ?? (first && parity && xor(first.bytes, parity.bytes));
      const length = first?.length ?? second?.length ?? 0;
      return left && right ? textOf(Uint8Array.of(...left, ...right).subarray(0, length)) : null;
    },
  },
};
