import {
  checkLinearizability,
  describeLinearizability,
  type KeyValueInput,
  keyValue,
} from '../../../../lab/histories/index.ts';
import { leasesOf } from '../../../sharding/txn/read-write-set.ts';
import { codeOf, type Exchange } from './history.ts';

/**
 * Models the expiry of each lease as a revoke request that never gets a response. The request starts when the TTL of
 * the last renewal ends, allowing for a fast clock. Assumes that no lease id is granted twice.
 */
export function leaseExpiries(exchanges: readonly Exchange[], driftMax: number): Exchange[] {
  return exchanges.flatMap(({ request, invokeAt: grantAt }) => {
    if (request.type !== 'leaseGrant') return [];
    const { id, ttlSeconds } = request;
    const renewals = exchanges.filter(
      ({ response }) => response?.type === 'leaseKeepAlive' && response.id === id && response.ttlSeconds > 0,
    );
    const invokeAt =
      Math.max(grantAt, ...renewals.map((renewal) => renewal.invokeAt)) + 1000 * ttlSeconds * (1 - driftMax);
    return {
      request: { type: 'leaseRevoke', id, grantedAt: 0 },
      invokeAt,
      completeAt: Number.POSITIVE_INFINITY,
      response: null,
      isExpiry: true,
    };
  });
}

/**
 * Checks that the operations on each lease are linearizable, by modelling the lease as a key that either exists or does
 * not. A read that returns a key attached to a lease also counts as observing that the lease exists.
 */
export function checkLeases(exchanges: readonly Exchange[]): string | null {
  const operations = exchanges.flatMap((exchange, client) => {
    const { invokeAt, completeAt, response } = exchange;
    return accessesOf(exchange).map(([input, output]) => ({
      client: `request ${client}`,
      input,
      output,
      invokeAt,
      completeAt: response === null ? null : completeAt,
    }));
  });
  const result = checkLinearizability(
    operations.sort((a, b) => a.invokeAt - b.invokeAt),
    keyValue,
  );
  return result.linearizable === true ? null : describeLinearizability(result);
}

type Access = readonly [input: KeyValueInput, output: unknown];

/** A keep-alive that has waited this long may report an expiry before the lease's keys are deleted. */
const REVOCATION_WAIT_MS_MIN = 300;

function accessesOf({ request, response, invokeAt, completeAt }: Exchange): Access[] {
  const [lease = 0n] = leasesOf(request);
  const code = codeOf(response);
  if (code !== null) return code === 'leaseNotFound' ? seen(lease, false) : [];
  if (request.type === 'leaseGrant') return [[{ type: 'put', key: `lease ${lease}`, value: 'granted' }, undefined]];
  if (request.type === 'leaseRevoke') return [[{ type: 'delete', key: `lease ${lease}` }, true]];
  if (response?.type === 'leaseTimeToLive') return seen(lease, response.ttlSeconds >= 0);
  if (response?.type === 'leaseKeepAlive') {
    const isAlive = response.ttlSeconds > 0;
    return isAlive || completeAt - invokeAt < REVOCATION_WAIT_MS_MIN ? seen(lease, isAlive) : [];
  }
  if (response?.type === 'leases') return response.leases.flatMap(({ id }) => seen(id, true));
  if (response?.type === 'put') return seen(lease, true);
  const isCurrent = request.type === 'range' && !request.stale && request.revision === 0;
  return isCurrent && response?.type === 'range' ? response.kvs.flatMap((kv) => seen(kv.lease, true)) : [];
}

function seen(lease: bigint, isThere: boolean): Access[] {
  return lease === 0n ? [] : [[{ type: 'get', key: `lease ${lease}` }, isThere ? 'granted' : null]];
}
