/**
 * Resolves the bucket's host for a new connection. The system's resolver runs in Node's thread pool, which the
 * application may keep busy. So if it is slow, the connection uses the addresses that it found last.
 */
import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { lookUp, toLookupOption } from '../../../runtimes/host/net/lookup.ts';
import { unfakedSleep } from '../../../runtimes/host/time.ts';

const LOOKUP_TIMEOUT_MS = 200;

const lastFound = new Map<string, LookupAddress[]>();

export const lookUpOrRecall: LookupFunction = toLookupOption((name) => {
  const known = lastFound.get(name);
  const found = lookUp(name).then((addresses) => {
    lastFound.set(name, addresses);
    return addresses;
  });
  return known === undefined ? found : Promise.race([found, unfakedSleep(LOOKUP_TIMEOUT_MS).then(() => known)]);
});
