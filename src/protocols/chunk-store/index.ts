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
import { ChunkServer, checkServers, FileService } from './chunk-store.ts';
import { isFetchedAfterMasterRestart, operationsComplete, spec, storedFileIsRead } from './spec.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'files in chunks on many servers, readable while any one server is down',
  paper: 'Ghemawat, Gobioff and Leung, "The Google File System"',
  year: 2003,
  cost: '6 messages a chunk to store it, and 6 to fetch it',
  simplified: [
    'Files are written whole and chunks are immutable, so there are no leases, record appends or version numbers.',
    'Data passes through the master, and a chunk handle determines its servers.',
    'A chunk is stored as two halves and their parity, instead of three replicas.',
    'A write waits for all three servers. There is no re-replication or garbage collection.',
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

export const nodes: Nodes = service(['a', 'b', 'c'], (servers) => new FileService(servers, 'parity'));

export const inputs: readonly Input[] = fromFiles([{ name: 'letter', text: 'Dear Ann' }]);

export const check: Checked = {
  timely: true,
  budgets: { crashes: 1 },
  crashing: ['a', 'b', 'c'],
  inputOrder: 'listed',
  eventually: { storedFileIsRead },
};

const POEM = 'Roses are red,\nviolets are blue,\nthis is in pieces,\nand comes back to you.\n';

/** The client retries, and overwrites a file. The last attempt comes after the faults. */
const WORKLOAD = [0, 100, 200, 500].flatMap((startMs, attempt) =>
  fromFiles([
    { name: 'poem', text: POEM.repeat(15 + attempt) },
    { name: 'empty', text: '' },
  ]).map((input) => ({ ...input, atMs: startMs + (input.atMs ?? 0) })),
);

export const larger: Larger = {
  nodes: service(['a', 'b', 'c', 'd', 'e'], (servers) => new FileService(servers, 'parity')),
  inputs: WORKLOAD,
  spec: { ...spec, goals: { ...spec.goals, isFetchedAfterMasterRestart }, eventually: { operationsComplete } },
  scenario: { durationMs: 400, swarm: { longestMs: 200 } },
};

export const faults: readonly string[] = [...ALL_BUT_CRASHES, 'crashes'];
