import type { NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { simulateRecovery } from '../recovery.ts';
import { LockService, Storage, Worker } from './fencing-tokens.ts';

export const about: About = {
  what: 'rejects writes from a client whose lock has expired',
  paper: 'Burrows, "The Chubby Lock Service for Loosely-Coupled Distributed Systems"',
  year: 2006,
  cost: 'one number in each write',
  simplified: [
    "The lock service is one node with one exclusive lock, and a token is only the generation number of Chubby's sequencer.",
    'The storage compares a token with the highest that it has seen, and never asks the lock service.',
    'A lock always expires, and is not released. A worker writes once per grant, and does not retry a rejected write.',
  ],
};

export const spec: Spec = {
  invariants: {
    noneAfterTheNext: (world) => {
      const tokens = world.all(Storage)[0]?.[1].tokens ?? [];
      const wrong = tokens.findIndex((token, index) => token < (tokens[index - 1] ?? 0));
      return wrong < 0 ? null : `the write of holder ${tokens[wrong]} comes after that of holder ${tokens[wrong - 1]}`;
    },
    tokensAreUnique: (world) => {
      const tokens = world.all(Worker).flatMap(([, { token }]) => (token === 0 ? [] : [token]));
      return new Set(tokens).size === tokens.length
        ? null
        : `workers share a token: they have ${tokens.sort().join(', ')}`;
    },
    acceptedTokensAreDurable: (world) => {
      for (const [, { tokens }] of world.all(Storage)) {
        const lost = world
          .all(Worker)
          .find(([, { acceptedToken }]) => acceptedToken > 0 && !tokens.includes(acceptedToken));
        if (lost !== undefined) return `the storage has forgotten token ${lost[1].acceptedToken}, which it accepted`;
      }
      return null;
    },
  },
  steps: {
    /** Only an expiry grants the lock while it is held, and that shortens the wait queue. */
    aRequestNeverPreemptsTheHolder: (before, after) => {
      const earlier = before.all(LockService)[0]?.[1];
      const now = after.all(LockService)[0]?.[1];
      if (earlier === undefined || now === undefined || !earlier.isHeld || now.token === earlier.token) return null;
      return now.waiting.length < earlier.waiting.length
        ? null
        : `token ${now.token} is granted while the lock is held`;
    },
  },
  goals: {
    bothWrite: (world) => (world.all(Storage)[0]?.[1].tokens.length ?? 0) > 1,
    aStaleWriteIsRejected: (world) => world.all(Worker).some(([, { wasRejected }]) => wasRejected),
  },
};

function allWorkersFinish(world: World): boolean {
  return world.all(Worker).every(([, { writesLeft }]) => writesLeft === 0);
}

export function system(
  workers: readonly NodeId[],
  writes: number,
  storage: () => AnyProcess = () => new Storage(),
): Nodes {
  requireCount('workers', workers.length, 1);
  requireNames('nodes', ['lock', 'storage', ...workers], 3);
  requireCount('writes', writes, 1);
  const all = Object.fromEntries(workers.map((name) => [name, () => new Worker(writes)]));
  return { lock: () => new LockService(), storage, ...all };
}

const SMALL = ['ann', 'bob'];

export const nodes: Nodes = system(SMALL, 1);

export const check: Checked = { symmetric: [SMALL], budgets: { crashes: 1, timers: 2 } };

export const larger: Larger = {
  nodes: system(['ann', 'bob', 'cid', 'dan', 'eve'], 5),
  ...simulateRecovery({ ...spec, eventually: { allWorkersFinish } }, 3_000),
};
