/** Helpers shared by the pages that edit and delete a key. */
import { type Content, html } from '../../kernel/html/template.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { note } from '../pages/elements.ts';
import { mayWrite, numberParameter, type PageContext } from './context.ts';
import { findKeyIndexes, findKeyIndexesIfAvailable, type KeyIndexes, mayHaveFields } from './key-indexes.ts';
import { keySpan } from './key-scan.ts';
import { refusalOf } from './key-write.ts';
import { inline } from './text.ts';

type Target =
  { readonly kv: KeyValue; readonly indexes: KeyIndexes } | { readonly status: number; readonly refusal: string };

/** Reads the key that the viewer wants to change, or returns the reason why it cannot be changed. */
export async function readTarget(context: PageContext, key: Uint8Array): Promise<Target> {
  if (!context.allowWrites) return { status: 403, refusal: 'This console is read-only.' };
  if (!mayWrite(context, keySpan(key))) return { status: 403, refusal: 'Your roles do not allow changing this key.' };
  const kv = await context.store.get(key);
  if (kv === null) return { status: 404, refusal: 'This key does not exist.' };
  const indexes = await (mayHaveFields(kv.value) ? findKeyIndexes : findKeyIndexesIfAvailable)(context, key);
  const refusal = refusalOf(context, key, indexes);
  return refusal === null ? { kv, indexes } : { status: 400, refusal: `No change is possible here: ${refusal}.` };
}

export function describeIndexes(
  { store }: PageContext,
  { collections, isComplete }: KeyIndexes,
  { value }: KeyValue,
): Content {
  const names = collections.map(({ namespace, collection }, at) => {
    const prefix = Buffer.concat([namespace, Buffer.from(collection.prefix)]).subarray(store.prefix.length);
    return [at > 0 && ' and ', prefix.length === 0 ? 'a collection that contains this namespace' : inline(prefix)];
  });
  const unchecked = html`<p class="warning">The console cannot check whether this key is in ${names.length > 0 ? 'another' : 'an'} indexed collection: that needs read access to <code>_coterie/index/</code>.
If it is, this change bypasses those indexes, and you must run <code>coterie collection repair</code> afterwards.</p>`;
  return [
    names.length > 0 && note(html`The indexes of ${names} change in the same transaction.`),
    !isComplete && mayHaveFields(value) && unchecked,
  ];
}

/** Returns the revision that the key had when the form was shown. */
export function shownRevision({ query }: PageContext): number {
  const revision = numberParameter(query, 'revision');
  if (revision === 0) throw new InvalidArgumentError('the address must have the parameter "revision"');
  return revision;
}
