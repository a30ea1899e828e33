/** Checks what the clients of the real nodes observed. */

import type { Change, KeyValue } from '../../src/exports/coterie.ts';
import { checkIsolation, describeIsolation, type Transaction } from '../../src/lab/histories/index.ts';

/** Each holder of the lock writes its fencing token to this key. */
export const FENCE = 'm/fence';

export interface Observations {
  readonly transactions: readonly Transaction[];
  /** What a watch of all keys delivered, from the empty store on. */
  readonly changes: readonly Change[];
  /** All keys, at the revision of the last change. */
  readonly keys: readonly KeyValue[];
}

/** Returns a description of the first violation, or null if there is none. */
export function findViolation({ transactions, changes, keys }: Observations): string | null {
  const isolation = checkIsolation(transactions, 'strict-serializable');
  if (isolation.verdict !== 'holds') return describeIsolation(isolation);
  return checkWatch(changes, keys) ?? checkFencing(changes);
}

/** Replays the changes. A missed or repeated change shows as a gap in a key's versions, or in the final state. */
function checkWatch(changes: readonly Change[], keys: readonly KeyValue[]): string | null {
  const state = new Map<string, KeyValue>();
  let lastRevision = 0;
  for (const { keyText, revision, kv } of changes) {
    if (revision < lastRevision) return `the watch delivered revision ${revision} after ${lastRevision}`;
    lastRevision = revision;
    const version = state.get(keyText)?.version ?? 0;
    if (kv === null ? version === 0 : kv.version !== version + 1) {
      const delivered = kv === null ? 'a delete' : `version ${kv.version}`;
      return `at revision ${revision} the watch delivered ${delivered} of ${keyText}, after version ${version}`;
    }
    if (kv === null) state.delete(keyText);
    else state.set(keyText, kv);
  }
  const missed = keys.find(({ keyText, modRevision }) => state.get(keyText)?.modRevision !== modRevision);
  if (missed !== undefined) return `the watch missed the put of ${missed.keyText} at revision ${missed.modRevision}`;
  return state.size === keys.length ? null : `the watch reported ${state.size} keys, but the store has ${keys.length}`;
}

function checkFencing(changes: readonly Change[]): string | null {
  let highest = 0;
  for (const { keyText, revision, kv } of changes) {
    if (keyText !== FENCE || kv === null) continue;
    const token = Number(kv.valueText);
    if (token <= highest) return `at revision ${revision} the lock was held with token ${token}, after ${highest}`;
    highest = token;
  }
  return null;
}
