/**
 * The indexes that this program declares for a collection, and those that the store has. Writers follow the stored
 * definitions, so an instance with older code maintains a newer index. A dropped index keeps its definition for good, so
 * that such an instance does not create it again.
 *
 * Each version of the layout has its own key of definitions, and a name belongs to one index in all of them. Release 0.5
 * sees only version 1, and so can add a second index under a name. Writers then maintain both, and a drop removes both.
 */

import { describe } from '../../../../kernel/text/describe-value.ts';
import { toText } from '../../../client/kv/bytes.ts';
import { IndexError, InvalidArgumentError } from '../../../client/kv/errors.ts';
import { inNamespace, prefixOf } from '../../../client/kv/scope.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import type { ParsedDefinitions, StoredDefinitions } from '../caches.ts';
import { type EntryCodec, jsonOrText } from '../entry-codec.ts';
import { equalsJson } from '../json-parts.ts';
import type { Reader } from '../snapshot.ts';
import { parseDeclarations } from './declarations.ts';
import { definitionsKey, IndexLayout, VERSIONS, versionOf } from './layout.ts';
import type { StoredIndex } from './stored-index.ts';
import { IndexWarnings } from './warnings.ts';

/** As the option `indexes`, declares the indexes that the store has, for a program that does not know the schema. */
export class AdoptedIndexes {
  readonly live: readonly StoredIndex[];

  constructor(stored: readonly IndexLayout[]) {
    this.live = stored.map(({ definition }) => definition).filter(({ state }) => state !== 'dropped');
  }
}

export class IndexDefinitions {
  readonly keys: readonly string[];
  readonly declared: ReadonlyMap<string, IndexLayout>;
  /** Without the schema, a program cannot check whether an index is complete. So it adds none, and makes none ready. */
  readonly isAdopted: boolean;
  readonly warnings: IndexWarnings;
  readonly #codec: EntryCodec<unknown, unknown>;
  readonly #namespace: string;
  /** Every call still reads the keys of the definitions, and compares the bytes. */
  #latest: ParsedDefinitions | null = null;
  /** The indexes of `#latest` that are not dropped, or null until a write needs them. */
  #live: readonly IndexLayout[] | null = null;

  constructor(codec: EntryCodec<unknown, unknown>, option: unknown, store: object) {
    this.#codec = codec;
    this.#namespace = toText(prefixOf(store));
    this.keys = definitionKeys(codec.prefix);
    this.isAdopted = option instanceof AdoptedIndexes;
    const declared = option instanceof AdoptedIndexes ? option.live : parseDeclarations(codec.prefix, option);
    this.declared = new Map(declared.map((each) => [each.name, this.#layoutOf(each)]));
    this.warnings = new IndexWarnings(codec.trials, this.isAdopted ? [] : this.declared.values());
    if (this.declared.size > 0 && !this.isAdopted) codec.onRead = (entry, json) => this.warnings.onRead(entry, json);
  }

  named(name: string): IndexLayout {
    const index = this.declared.get(name);
    if (index !== undefined) return index;
    const names = [...this.declared.keys()].join(', ') || 'none';
    const call = inNamespace(`collection('${this.#codec.prefix}', schema, { indexes })`, this.#namespace);
    throw new InvalidArgumentError(`the index must be declared in ${call}, which has ${names}: got ${describe(name)}`);
  }

  isDeclared(index: IndexLayout): boolean {
    return this.isAdopted || this.declared.get(index.definition.name)?.rowPrefix === index.rowPrefix;
  }

  /**
   * Returns the stored indexes that are not dropped: the same array for as long as the definitions stay the same.
   * @throws IndexError `indexMismatch`
   */
  live(kvs: StoredDefinitions): readonly IndexLayout[] {
    const stored = this.#parse(kvs);
    for (const index of this.declared.values()) findStored(stored, index);
    return this.#latestLive(stored);
  }

  /**
   * Returns the indexes that a put must maintain. The transaction stores the declared ones that are new.
   * @param read  what the transaction has read from `keys`, if it has
   */
  async register(transaction: OpenTransaction, read?: StoredDefinitions): Promise<readonly IndexLayout[]> {
    const kvs = read ?? (await transaction.getMany(this.keys));
    if (this.isAdopted) return this.live(kvs);
    const stored = this.#parse(kvs);
    const added = [...this.declared.values()].filter((index) => findStored(stored, index) === undefined);
    if (added.length === 0 && stored.every((each) => this.warnings.withDefaulted(each) === each))
      return this.#latestLive(stored);
    const state = added.length > 0 && (await this.#isEmptyAtCommit(transaction)) ? 'ready' : 'building';
    const all = [...stored, ...added.map(({ definition }): StoredIndex => ({ ...definition, state }))];
    const after = all.map((each) => this.warnings.withDefaulted(each));
    transaction.initializes = definitionsKey(this.#codec.prefix, 1);
    this.#save(transaction, kvs, after);
    return this.#liveLayouts(after);
  }

  async markReady(transaction: OpenTransaction, index: IndexLayout): Promise<void> {
    const kvs = await transaction.getMany(this.keys);
    const stored = this.#parse(kvs);
    const found = findStored(stored, index);
    const after = stored.map((each) =>
      each === found ? this.warnings.withDefaulted({ ...each, state: 'ready' }) : each,
    );
    this.#save(transaction, kvs, after);
  }

  /** Resolves with the indexes of this name as they were before: none if the name is neither stored nor declared. */
  async markDropped(transaction: OpenTransaction, name: string): Promise<IndexLayout[]> {
    const kvs = await transaction.getMany(this.keys);
    const stored = this.#parse(kvs);
    const declared = this.declared.get(name)?.definition;
    const all = declared === undefined || stored.some((each) => each.name === name) ? stored : [...stored, declared];
    const after = all.map((each): StoredIndex => (each.name === name ? { ...each, state: 'dropped' } : each));
    this.#save(transaction, kvs, after);
    return all.filter((each) => each.name === name).map((each) => this.#layoutOf(each));
  }

  stateOf(index: IndexLayout, kvs: StoredDefinitions): 'unregistered' | 'building' | 'ready' {
    const state = findStored(this.#parse(kvs), index)?.state ?? 'unregistered';
    if (state !== 'dropped') return state;
    throw index.error('indexDropped', 'was dropped: remove its declaration, or declare it under a new name');
  }

  /** @param read  what `reader` has read from `keys`, if it has */
  async requireReady(reader: Reader, index: IndexLayout, read?: StoredDefinitions): Promise<void> {
    const state = this.stateOf(index, read ?? (await reader.getMany(this.keys)));
    if (state === 'ready' || (state === 'unregistered' && (await this.#isEmpty(reader)))) return;
    throw index.error(
      'indexNotReady',
      `does not cover the existing entries yet: call ${index.buildCall}, or wait until it has finished`,
    );
  }

  /** Only an empty collection must be unchanged at the commit. A busy first entry must not cause conflicts. */
  async #isEmptyAtCommit(transaction: OpenTransaction): Promise<boolean> {
    return (await this.#isEmpty({ range: (keys) => transaction.peek(keys) })) && (await this.#isEmpty(transaction));
  }

  async #isEmpty(reader: Pick<Reader, 'range'>): Promise<boolean> {
    for await (const kv of reader.range({ prefix: this.#codec.prefix })) {
      if (!(await this.#codec.isLock(kv))) return false;
    }
    return true;
  }

  #layoutOf(definition: StoredIndex): IndexLayout {
    return new IndexLayout(this.#codec.prefix, definition, this.#namespace);
  }

  #liveLayouts(stored: readonly StoredIndex[]): IndexLayout[] {
    return stored.filter(({ state }) => state !== 'dropped').map((each) => this.#layoutOf(each));
  }

  /** @param stored  the result of the latest `#parse` */
  #latestLive(stored: readonly StoredIndex[]): readonly IndexLayout[] {
    this.#live ??= this.#liveLayouts(stored);
    return this.#live;
  }

  #parse(kvs: StoredDefinitions): readonly StoredIndex[] {
    if (!this.#latest?.isParsedFrom(kvs)) {
      const { caches, prefix } = this.#codec;
      this.#latest = caches.definitionsIn(prefix, kvs, () => parseDefinitions(kvs, this.#namespace));
      this.#live = null;
    }
    // A transaction's own write has revision 0, and may never commit.
    if (kvs.every((kv) => kv?.modRevision !== 0)) this.warnings.onDefinitions(this.#latest.stored, revisionOf(kvs));
    return this.#latest.stored;
  }

  /** Writes the keys whose definitions have changed. */
  #save(transaction: OpenTransaction, kvs: StoredDefinitions, after: readonly StoredIndex[]): void {
    const before = parseDefinitions(kvs, this.#namespace);
    // The new definitions are later than every entry that has been read.
    transaction.afterCommit(() => this.warnings.onDefinitions(after, Number.POSITIVE_INFINITY));
    for (const version of VERSIONS) {
      const textOf = (all: readonly StoredIndex[]): string =>
        JSON.stringify({ version, indexes: all.filter((each) => versionOf(each) === version) });
      if (textOf(after) !== textOf(before)) transaction.put(definitionsKey(this.#codec.prefix, version), textOf(after));
    }
  }
}

export function definitionKeys(collection: string): string[] {
  return VERSIONS.map((version) => definitionsKey(collection, version));
}

export function parseDefinitions(kvs: StoredDefinitions, namespace: string): StoredIndex[] {
  return VERSIONS.flatMap((expected, at) => {
    const kv = kvs[at] ?? null;
    if (kv === null) return [];
    const { version, indexes } = Object(jsonOrText(kv));
    if (version === expected && Array.isArray(indexes)) return indexes;
    const key = inNamespace(`"${toText(kv.key)}"`, namespace);
    const problem = `${key} has no index definitions of version ${expected}`;
    throw new IndexError('indexMismatch', '', `${problem}: upgrade Coterie, or restore the key if it was overwritten`);
  });
}

function revisionOf(kvs: StoredDefinitions): number {
  return kvs.reduce((latest, kv) => Math.max(latest, kv?.modRevision ?? 0), 0);
}

/** @throws IndexError `indexMismatch` */
function findStored(stored: readonly StoredIndex[], declared: IndexLayout): StoredIndex | undefined {
  const { definition } = declared;
  for (const each of stored) if (each.name === definition.name && hasSameShape(each, definition)) return each;
  const other = stored.find(({ name }) => name === definition.name);
  if (other === undefined) return undefined;
  const shape = ({ fields, unique, arrayField, includeMissing }: StoredIndex): string =>
    JSON.stringify({ fields, unique, arrayField, includeMissing: includeMissing || undefined });
  const problem = `is stored as ${shape(other)}, but declared as ${shape(definition)}`;
  throw declared.error('indexMismatch', `${problem}: give the new definition a new name`);
}

function hasSameShape(stored: StoredIndex, declared: StoredIndex): boolean {
  return (
    stored.unique === declared.unique &&
    stored.arrayField === declared.arrayField &&
    (stored.includeMissing || false) === (declared.includeMissing || false) &&
    equalsJson(stored.fields, declared.fields)
  );
}
