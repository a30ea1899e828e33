import { hashHex } from '../../kernel/data/hash.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import { ChunkServer, FileService } from './chunk-store.ts';

/** Two halves and their parity. */
const PIECES = [0, 1, 2];

function master(condition: (service: FileService, world: World) => boolean): (world: World) => boolean {
  return (world) => world.all(FileService).some(([, service]) => condition(service, world));
}

function isServerDown({ servers }: FileService, world: World): boolean {
  return world.all(ChunkServer).length < servers.length;
}

/** A write needs all three of its servers, so only a stored file must be readable while a server stays down. */
export const storedFileIsRead: (world: World) => boolean = master(
  (service, world) => service.fetched.size > 0 || (service.files.size === 0 && isServerDown(service, world)),
);

export const operationsComplete: (world: World) => boolean = master(
  ({ fetched, reads, writes }) => fetched.size > 0 && reads.size === 0 && writes.size === 0,
);

export const spec: Spec = {
  invariants: {
    /** Every piece of a visible file is on its server, so the file survives the loss of any one server. */
    whatIsStoredIsThere: (world) => {
      const service = world.all(FileService)[0]?.[1];
      if (service === undefined) return null;
      for (const { file, handles } of service.files.values()) {
        for (const name of handles.flatMap((handle) => PIECES.map((piece) => ({ handle, piece })))) {
          const server = world.process(service.serverOf(name));
          if (server instanceof ChunkServer && !server.pieces.has(`${name.handle} ${name.piece}`)) {
            return `${file} is stored, but ${service.serverOf(name)} lacks piece ${name.piece} of chunk ${name.handle}`;
          }
        }
      }
      return null;
    },
    readsReturnWhatWasWritten: (world) => {
      const reads = world.all(FileService).flatMap(([, { fetched }]) => [...fetched]);
      const wrong = reads.find(([, { text, checksum }]) => hashHex(text) !== checksum);
      return wrong === undefined ? null : `a read of ${wrong[0]} returns other contents than were written`;
    },
  },
  goals: {
    isFetched: master(({ fetched }) => fetched.size > 0),
    isFetchedWithServerDown: master((service, world) => service.fetched.size > 0 && isServerDown(service, world)),
  },
};

export const isFetchedAfterMasterRestart: (world: World) => boolean = master(
  ({ hasRecovered, fetched }) => hasRecovered && fetched.size > 0,
);
