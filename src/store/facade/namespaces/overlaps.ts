/**
 * Refuses the calls that would damage something else that this client uses, because their prefixes overlap.
 *
 * A key belongs to the longest prefix that it starts with, and a bulk call may reach only its own keys. Reserved keys and
 * namespaces own everything below their prefix. A collection with indexes also claims the collections nested in it,
 * because their writes would bypass those indexes. All prefixes here are whole, and byte strings.
 */
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { overlap, type Span, spanOf } from '../../api/span.ts';
import { toBytes, toText } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { inNamespace } from '../../client/kv/scope.ts';
import { type Selection, toKeyRange } from '../../client/kv/selection.ts';
import type { IndexLayout } from '../../recipes/collection/indexes/layout.ts';
import type { OverlapCheck } from '../../recipes/collection/overlap-check.ts';
import { RESERVED_PREFIXES } from '../../recipes/names.ts';
import type { Use, UsedPrefixes } from './used-prefixes.ts';

export class CollectionOverlaps implements OverlapCheck {
  readonly #used: UsedPrefixes;
  readonly #own: Use;
  readonly #schema: object;

  constructor(
    used: UsedPrefixes,
    namespace: Uint8Array,
    prefix: string,
    schema: object,
    indexes: readonly IndexLayout[],
  ) {
    const view = toByteString(namespace);
    this.#used = used;
    this.#own = used.addCollection(view, view + utf8(prefix), schema, indexes);
    this.#schema = schema;
    if (indexes.length > 0) used.addReserved(namespace, '_coterie/');
  }

  checkWrite(relativeKey: string, put: { readonly json: unknown } | null): void {
    const key = this.#own.prefix + utf8(relativeKey);
    // An entry of another kind, which has no row in those indexes, leaves them right.
    const hasRows = ({ view, indexes }: Use): boolean =>
      indexes.some((index) => index.rowKeys(fromByteString(key.slice(view.length)), put?.json).length > 0);
    const other = this.#used
      .indexedAround(key)
      .find((use) => bypassesIndexes(this.#own, use) && (this.#hasSchemaOf(use) || hasRows(use)));
    if (other === undefined) return;
    const problem = `writing '${relativeKey}' through ${describeUse(this.#own)} would bypass the indexes of ${describeUse(other)}`;
    const remedy = `write the key '${textOf(key.slice(other.prefix.length))}' through that collection, or use prefixes that do not overlap`;
    throw new InvalidArgumentError(`${problem}: ${remedy}`);
  }

  bulkError(keys: Selection): InvalidArgumentError | null {
    const { view } = this.#own;
    const { from, to } = spanOf(toKeyRange(keys));
    const span = { single: false, from: view + from, to: view + to };
    const namespace = this.#used.findNamespace(view, span);
    const other = this.#used.findUse(view, (use) => overlap(span, spanBelow(use.prefix)) && this.#isForeign(use));
    const reached = namespace === undefined ? other && describeUse(other) : `namespace "${textOf(namespace)}"`;
    if (reached === undefined) return null;
    const problem = `this call of ${describeUse(this.#own)} would reach ${reached}, which this client also uses`;
    const remedy =
      'select only keys outside that prefix, or move one of them, so that neither prefix starts with the other';
    return new InvalidArgumentError(`${problem}: ${remedy}`);
  }

  /** Whether a bulk call must stay out of the keys that `other` shares with this collection. */
  #isForeign(other: Use): boolean {
    const own = this.#own;
    if (other.schemas === null || bypassesIndexes(own, other)) return true;
    if (other.prefix.length <= own.prefix.length) return false;
    return !this.#hasSchemaOf(other) || continuesName(own, other);
  }

  #hasSchemaOf(other: Use): boolean {
    return other.schemas?.has(this.#schema) === true;
  }
}

/** A namespace owns what was opened through it, and the namespaces that are nested in it. */
export function checkClear(used: UsedPrefixes, namespace: Uint8Array): void {
  const prefix = toByteString(namespace);
  const own: Use = { view: prefix, prefix, schemas: null, indexes: [] };
  const isForeign = (use: Use): boolean =>
    use.schemas === null || use.prefix.startsWith(prefix) || bypassesIndexes(own, use);
  const other = used.findUse(
    prefix,
    (use) => use.view !== prefix && overlap(spanBelow(prefix), spanBelow(use.prefix)) && isForeign(use),
  );
  if (other === undefined) return;
  const problem = `clear() of namespace "${toText(namespace)}" would reach ${describeUse(other)}, which this client uses outside it`;
  throw new InvalidArgumentError(`${problem}: open that through the namespace, or give the namespace another prefix`);
}

/** If both collections have indexes, the one with the shorter prefix takes the writes, or else that of the inner namespace. */
function bypassesIndexes(own: Use, other: Use): boolean {
  if (other.indexes.length === 0) return false;
  if (other.prefix === own.prefix && other.view === own.view) return false;
  if (other.prefix.length < own.prefix.length) return !continuesName(other, own);
  return own.indexes.length === 0 || (other.prefix === own.prefix && other.view.length > own.view.length);
}

/** Whether `inner` only has a longer name, as `users/` has beside `user`. Then it is no part of `outer`. */
function continuesName(outer: Use, inner: Use): boolean {
  return /[\p{L}\p{N}]$/u.test(textOf(outer.prefix)) && inner.prefix[outer.prefix.length] !== '/';
}

function spanBelow(prefix: string): Span {
  return { single: false, from: prefix, to: prefix + MAX_KEY };
}

function describeUse({ view, prefix, schemas }: Use): string {
  const relative = textOf(prefix.slice(view.length));
  const reservedFor = schemas === null ? RESERVED_PREFIXES.get(relative) : undefined;
  const name = reservedFor === undefined ? `the collection '${relative}'` : `${reservedFor} under '${relative}'`;
  return inNamespace(name, textOf(view));
}

function utf8(text: string): string {
  return toByteString(toBytes(text.toWellFormed(), 'a key'));
}

function textOf(bytes: string): string {
  return toText(fromByteString(bytes));
}
