/**
 * Rejects calls that would damage another collection, recipe or namespace of this client, because their prefixes
 * overlap.
 *
 * A key belongs to the longest prefix that it starts with, and a bulk call may touch only its own keys. Reserved
 * prefixes and namespaces own everything below them. An indexed collection also claims the collections nested in it,
 * because their writes would bypass its indexes. All prefixes here are byte strings, relative to the root store.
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
    // An entry with another schema is harmless if it would have no row in the other collection's indexes.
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

/**
 * Throws if `clear()` of a namespace would delete keys of something that was opened outside it. A namespace owns what
 * was opened through it, and its nested namespaces.
 */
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

/**
 * Whether a write through `own` would bypass the indexes of `other`. If both have indexes, writes must use the
 * collection with the shorter prefix, or for equal prefixes that of the inner namespace.
 */
function bypassesIndexes(own: Use, other: Use): boolean {
  if (other.indexes.length === 0) return false;
  if (other.prefix === own.prefix && other.view === own.view) return false;
  if (other.prefix.length < own.prefix.length) return !continuesName(other, own);
  return own.indexes.length === 0 || (other.prefix === own.prefix && other.view.length > own.view.length);
}

/** Whether `inner` merely extends the name of `outer`, as `users/` extends `user`. It is then not nested in `outer`. */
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
