import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import {
  type About,
  ALL_BUT_CRASHES,
  type Checked,
  type Input,
  type Larger,
  type Nodes,
  type TextFile,
} from '../entry.ts';
import { ChunkServer, FileService } from './chunk-store.ts';
import { CODINGS } from './coding.ts';

export const about: About = {
  what: 'files in pieces on many disks, which may lose one',
  paper: 'Ghemawat, Gobioff and Leung, "The Google File System"',
  year: 2003,
  cost: '6 messages a chunk to store it, and 6 to fetch it',
};

export const spec: Spec = {
  invariants: {
    /** One server may be down: the others have enough of each chunk. */
    whatIsStoredIsThere: (world) => {
      const [service] = world.all(FileService);
      const servers = world.all(ChunkServer).map(([, server]) => server);
      if (service === undefined || servers.length < service[1].servers.length - 1) return null;
      for (const [file, chunks] of service[1].files) {
        for (let chunk = 0; chunk < chunks; chunk += 1) {
          const pieces = [0, 1, 2].map((piece) =>
            servers.map((server) => server.pieces.get(`${file} ${chunk} ${piece}`)).find((each) => each !== undefined),
          );
          if (CODINGS[service[1].coding].join(pieces) === null)
            return `chunk ${chunk} of ${file} is stored, and not there`;
        }
      }
      return null;
    },
  },
  goals: { isFetched: (world) => world.all(FileService).some(([, { fetched }]) => fetched.length > 0) },
};

export function service(servers: readonly NodeId[], make: (servers: FileService['servers']) => AnyProcess): Nodes {
  const all = servers.map((name) => address(name));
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
};

export const larger: Larger = {
  nodes: service(['a', 'b', 'c', 'd', 'e'], (servers) => new FileService(servers, 'parity')),
  inputs: fromFiles([
    {
      name: 'poem',
      text: 'Roses are red,\nviolets are blue,\nthis is in pieces,\nand comes back to you.\n'.repeat(40),
    },
    { name: 'empty', text: '' },
  ]),
};

/** A file that is being stored or fetched when the service itself crashes has to be asked for again. */
export const faults: readonly string[] = ALL_BUT_CRASHES;
