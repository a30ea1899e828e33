/** Finds the keys that a request to the store has written. */
import { toByteString } from '../../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { RESERVED_PREFIXES } from '../../recipes/names.ts';

/** A reserved prefix and a name, such as `cron/nightly/`. The hand-made lock `locks/cron/nightly` does not match. */
const RECIPE_KEY = new RegExp(`(?:^|/)(?:${[...RESERVED_PREFIXES.keys()].join('|')})[^/]*/`);

export interface KeyWrite {
  /** The key, as a byte string. */
  readonly key: string;
  /** The key's lease after the write, the special id that requests a TTL deadline, or 0. */
  readonly lease: bigint;
}

/**
 * Lists the keys that a request wrote. A transaction without a response is assumed to have succeeded. A range delete
 * counts only for its first key.
 */
export function writesOf(request: StoreRequest, response: StoreResponse | undefined): KeyWrite[] {
  if (response?.type === 'refused') return [];
  switch (request.type) {
    case 'put':
      return [{ key: toByteString(request.key), lease: request.lease }];
    case 'delete':
    case 'increment':
      return [{ key: toByteString(request.key), lease: 0n }];
    case 'txn': {
      const outcome = response?.type === 'txn' ? response : undefined;
      const branch = outcome?.succeeded === false ? request.failure : request.success;
      return branch.flatMap((operation, index) => writesOf(operation, outcome?.responses[index]));
    }
    default:
      return [];
  }
}

/** Whether a key belongs to a queue, an index or the like, in the store or in one of its namespaces. */
export function isOfRecipe(key: string): boolean {
  return RECIPE_KEY.test(key);
}
