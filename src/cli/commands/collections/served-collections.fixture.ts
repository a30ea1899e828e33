import { Readable } from 'node:stream';
import { after, beforeEach } from 'node:test';
import { z } from 'zod';
import { type Collection, connect, type Namespace, type Store } from '../../../exports/coterie.ts';
import { LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { type Printed, runRecorded } from '../../recorded-terminal.fixture.ts';
import type { Terminal } from '../../terminal.ts';

/** Runs a command line, whose words are separated by single spaces. */
export type Cli = (line: string, changes?: Partial<Terminal>) => Promise<Printed>;

const User = z.object({ email: z.string(), team: z.string().optional() });
type User = z.infer<typeof User>;
const INDEXES = { email: { fields: ['email'], unique: true }, team: { fields: ['team'] } } as const;

export function usersOf(store: Namespace): Collection<User, User, typeof INDEXES> {
  return store.collection('users/', User, { indexes: INDEXES });
}

export function cliAt(address: string): Cli {
  return (line, changes = {}) =>
    runRecorded(line.split(' '), { ...changes, env: { COTERIE_ENDPOINTS: address, ...changes.env } });
}

/** Starts a member for a test file. It is empty at the start of each test. */
export async function servedCollections(): Promise<{ store: Store; cli: Cli }> {
  const served = await serveMember();
  const store = connect(served.address, LONG_TIMEOUT);
  beforeEach(() => store.delete({ all: true }));
  after(async () => {
    await store.close();
    await served[Symbol.asyncDispose]();
  });
  return { store, cli: cliAt(served.address) };
}

export function stdin(text: string | Uint8Array): Partial<Terminal> {
  return { inputChunks: () => Readable.from([Buffer.from(text)]) };
}

/** Returns standard input with one line for each pair of key and value. */
export function entries(...pairs: readonly (readonly [string, unknown])[]): Partial<Terminal> {
  return stdin(pairs.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join(''));
}
