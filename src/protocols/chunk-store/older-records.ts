/** Reads what releases 0.2 and 0.3 stored. They had no version numbers, so their data counts as version 0. */
import { PARITY_PIECES, type Piece } from './coding.ts';
import type { Name, StoredPiece } from './messages.ts';

/** The master's record in release 0.2. */
export type NumberedFile = readonly [file: string, chunks: number];

/** A chunkserver's record in release 0.2. */
export interface NumberedPiece {
  readonly name: { readonly file: string; readonly chunk: number; readonly piece: number };
  readonly content: Piece;
}

/** The metadata that the records of both releases lack. */
export const UNVERSIONED: { version: 0; coding: 'parity'; replicas: number } = {
  version: 0,
  coding: 'parity',
  replicas: PARITY_PIECES,
};

/** Release 0.2 stored no checksum. */
const NO_CHECKSUM = '';

/** A handle's first six hex digits select its first server, which in release 0.2 was the chunk's number. */
function handleOf(file: string, chunk: number): string {
  return `${chunk.toString(16).padStart(6, '0')} ${file}`;
}

export function upgradeFile([file, chunks]: NumberedFile): { file: string; handles: string[]; checksum: string } {
  return { file, handles: Array.from({ length: chunks }, (_, chunk) => handleOf(file, chunk)), checksum: NO_CHECKSUM };
}

export function upgradeName(name: (StoredPiece | NumberedPiece)['name']): Name {
  return 'handle' in name ? name : { handle: handleOf(name.file, name.chunk), piece: name.piece };
}

/** Whether `keyOf` made this key from a name of version 0. */
export function isUnversioned(key: string): boolean {
  return / v0 \d+$/.test(key);
}
