/**
 * Keeps a late copy of a request from being executed after its deduplication record has expired. Since format 12.
 *
 * 1. The sender stamps the request with a revision that it knew before any copy could be executed. Every execution
 *    therefore has a revision above the stamp.
 * 2. A record keeps the revision of its client's latest request. When it expires, the group raises its horizon to that.
 * 3. The group refuses a request that has no record and a stamp below the horizon, because it may have been executed.
 *
 * The horizon is a revision from at least `deduplicationTtlMs` ago, so a recent stamp is never below it. But a router
 * cannot tell that its stamp is old if its clock stood still while it was suspended. There are few routers, so the
 * horizon also keeps the last expired sequence number of each. A request with a higher one has not been executed.
 */
import { ROUTER } from '../map.ts';
import type { Horizon, RequestId } from '../messages.ts';

export const INITIAL_HORIZON: Horizon = { revision: 0, routerSequences: new Map() };

export function isRouterClient(client: string): boolean {
  return client.endsWith(ROUTER);
}

/**
 * Returns whether a request may be a duplicate of one whose record has expired. From format 12 on routers stamp all
 * client requests, so an unstamped request is older than any stamped one.
 */
export function isBelowHorizon({ client, sequence, stamp = 0 }: RequestId, horizon: Horizon): boolean {
  if (stamp >= horizon.revision) return false;
  return !isRouterClient(client) || sequence <= (horizon.routerSequences.get(client) ?? 0);
}

/**
 * Returns the horizon that covers an expiring deduplication record.
 * @param revision  undefined if the record has no stamped request, in which case only unstamped commands can be its
 * duplicates
 */
export function horizonOfRecord(client: string, lastSequence: number, revision: number | undefined): Horizon {
  return { revision: revision ?? 1, routerSequences: new Map(isRouterClient(client) ? [[client, lastSequence]] : []) };
}

export function combineHorizons(a: Horizon, b: Horizon): Horizon {
  const revision = Math.max(a.revision, b.revision);
  if (b.routerSequences.size === 0) return { ...a, revision };
  const routerSequences = new Map(a.routerSequences);
  for (const [router, sequence] of b.routerSequences)
    routerSequences.set(router, Math.max(sequence, routerSequences.get(router) ?? 0));
  return { revision, routerSequences };
}
