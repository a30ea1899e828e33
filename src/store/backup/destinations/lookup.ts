/**
 * Resolves the bucket's host for a new connection. The system's resolver runs in Node's thread pool, which the
 * application may keep busy. So if it is slow, the connection uses the addresses that it found last.
 */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';
import { unfakedSleep } from '../../../runtimes/host/time.ts';

const LOOKUP_TIMEOUT_MS = 200;

interface Host {
  known: LookupAddress[] | null;
  /** Shared by all connections, so that lookups do not pile up in the pool. */
  running: Promise<LookupAddress[]> | null;
}

const hosts = new Map<string, Host>();

export const lookUpOrRecall: LookupFunction = (name, options, callback) => {
  const host = hosts.get(name) ?? { known: null, running: null };
  hosts.set(name, host);
  host.running ??= lookup(name, { ...options, all: true })
    .then((addresses) => {
      host.known = addresses;
      return addresses;
    })
    .finally(() => {
      host.running = null;
    });
  const { known, running } = host;
  const found = known === null ? running : Promise.race([running, unfakedSleep(LOOKUP_TIMEOUT_MS).then(() => known)]);
  found.then(
    (addresses) => {
      const [first] = addresses;
      if (options.all || first === undefined) callback(null, addresses);
      else callback(null, first.address, first.family);
    },
    (error) => callback(error, []),
  );
};
