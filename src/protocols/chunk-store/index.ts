import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import {
  type About,
  ALL_BUT_CRASHES,
  type Checked,
  type Input,
  type Larger,
  type Nodes,
  type TextFile,
} from '../entry.ts';
import { simulateRecovery } from '../recovery.ts';
import { ChunkServer } from './chunk-server.ts';
import { checkServers, FileService } from './chunk-store.ts';
import { destroy, read, write } from './requests.ts';
import {
  everyChunkRegainsItsReplicas,
  isCopying,
  isFetchedAfterMasterRestart,
  judged,
  judgeOf,
  operationsComplete,
  spec,
  staleReplicasAreCollected,
  storedFileIsRead,
} from './spec.ts';

export { picture } from './picture.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'files in chunks on many servers, which replace the replicas that they lose',
  paper: 'Ghemawat, Gobioff and Leung, "The Google File System"',
  year: 2003,
  cost: '6 messages a chunk to store it, 6 to fetch it and 6 to replace a replica, and 2 a server for each heartbeat',
  simplified: [
    'Files are written whole, so there are no leases or record appends. Each write raises the version, and a server keeps the old version until the new one is current.',
    'Data passes through the master, which is not replicated. A chunk handle determines which servers are preferred.',
    'Repairs have no priorities or rate limits. There is no rebalancing, and a surplus replica is kept.',
    'Files cannot be deleted, and replicas have no checksums.',
    "The checker's instances have two replicas of a chunk, instead of three.",
  ],
};

export function service(servers: readonly NodeId[], make: (servers: FileService['servers']) => AnyProcess): Nodes {
  const all = servers.map((name) => address(name));
  checkServers(all);
  return { files: () => make(all), ...Object.fromEntries(servers.map((name) => [name, () => new ChunkServer()])) };
}

/** Stores files, and fetches them again, for `coterie run chunk-store FILE…`. */
export function fromFiles(files: readonly TextFile[]): readonly Input[] {
  return files.flatMap(({ name: file, text }) => [
    { to: address('files'), message: { type: 'store', file, text }, atMs: 0 },
    { to: address('files'), message: { type: 'fetch', file }, atMs: 1 },
  ]);
}

/** The first chunk of the letter goes to a and b, and c is spare. */
export const nodes: Nodes = service(['a', 'b', 'c'], (servers) => new FileService(servers, 'copies', 2));

export const inputs: readonly Input[] = fromFiles([{ name: 'letter', text: 'Dear Ann' }]);

/** Server a is lost for good at any moment, unless its crash comes later: it then restarts with an empty disk. */
export const check: Checked = {
  quiescent: true,
  timely: true,
  network: 'fifo',
  budgets: { crashes: 1 },
  crashing: ['a'],
  inputs: [write('bob', 'Dear Ann'), destroy('a'), read('ann')],
  inputOrder: 'listed',
  ...judged({ storedFileIsRead, everyChunkRegainsItsReplicas }),
};

const POEM = 'Roses are red,\nviolets are blue,\nthis is in pieces,\nand comes back to you.\n';

/** Random faults end at this time. */
const FAULTS_UNTIL_MS = 400;
/** Three servers are lost one after another, so a chunk survives only if it is repaired in between. */
const LOSSES = Object.entries({ a: 2_500, b: 4_000, c: 5_500 });
const LAST_READ_MS = 5_600;

/** The client retries, and overwrites a file. The last attempt comes after the random faults. */
const POEMS = [0, 100, 200, 500].flatMap((startMs, attempt) =>
  fromFiles([
    { name: 'poem', text: POEM.repeat(15 + attempt) },
    { name: 'empty', text: '' },
  ]).map((input) => ({ ...input, atMs: startMs + (input.atMs ?? 0) })),
);

/**
 * The letter is overwritten during the random faults, and twice while b is down. The last write reaches even a master that
 * ran out of memory, and so took a second to restart.
 */
const LETTERS = [
  ...[0, 120, 240, 360, 800, 1_500].map((atMs, at) => ({ ...write(`writer ${at + 1}`, `Draft ${at + 1}`), atMs })),
  ...[120, 240, 360, 700, 1_600, LAST_READ_MS].map((atMs, at) => ({ ...read(`reader ${at + 1}`), atMs })),
];

export const larger: Larger = {
  nodes: service(['a', 'b', 'c', 'd', 'e'], (servers) => new FileService(servers, 'copies', 3)),
  inputs: [...POEMS, ...LETTERS],
  /** `sim` and `run` do not wait for the nodes to be idle, so their master can watch its servers forever. */
  workload: (): readonly Input[] => [{ to: address('files'), message: { type: 'monitor' }, atMs: 0 }],
  judge: judgeOf(LETTERS),
  spec: simulateRecovery(
    {
      ...spec,
      goals: { ...spec.goals, isFetchedAfterMasterRestart, isCopying },
      eventually: { operationsComplete, everyChunkRegainsItsReplicas, staleReplicasAreCollected },
    },
    LAST_READ_MS + 1,
  ).spec,
  scenario: {
    durationMs: FAULTS_UNTIL_MS,
    swarm: { longestMs: 200, crashing: ['*'] },
    faults: [
      { type: 'crash', nodes: ['b'], atMs: 750, forMs: 800 },
      // A node refuses to boot from a corrupted disk, so these crashes are permanent.
      ...LOSSES.flatMap(([server, atMs]) => [
        { type: 'rotDisk', nodes: [server], atMs },
        { type: 'crash', nodes: [server], atMs: atMs + 1, forMs: 1 },
      ]),
    ],
  },
};

export const faults: readonly string[] = [...ALL_BUT_CRASHES, 'crashes', 'disks'];
