/**
 * The indexes that this program declares for a collection, and those that the store has. Writers follow the stored
 * definitions, so an instance with older code maintains a newer index. A dropped index keeps its definition for good, so
 * that such an instance does not create it again.
 */

import { INDEXES_PREFIX } from '../../../../api/index-keys.ts';
import { describe } from '../../../kv/bytes.ts';
import { IndexError, InvalidArgumentError } from '../../../kv/errors.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { OpenTransaction } from '../../../kv/transact/transact.ts';
import { type EntryCodec, jsonOrText } from '../entry-codec.ts';
import { isFields } from '../merge-update.ts';
import type { Reader } from '../snapshot.ts';
import { IndexLayout, metadataPrefix, type StoredIndexV1 } from './layout.ts';

const VERSION = 1;

/** As the option `indexes`, declares the indexes that the store has, for a program that does not know the schema. */
export class AdoptedIndexes {
  readonly byName: ReadonlyMap<string, IndexLayout>;

  constructor(stored: readonly IndexLayout[]) {
    const live = stored.filter(({ definition }) => definition.state !== 'dropped');
    this.byName = new Map(live.map((index) => [index.definition.name, index]));
  }
}

export class IndexDefinitions {
  readonly key: string;
  readonly declared: ReadonlyMap<string, IndexLayout>;
  /** Without the schema, a program cannot tell whether an index is complete. So it adds none, and makes none ready. */
  readonly isAdopted: boolean;
  readonly #codec: EntryCodec<unknown, unknown>;

  constructor(codec: EntryCodec<unknown, unknown>, option: unknown) {
    this.key = `${metadataPrefix(codec.prefix)}definitions`;
    this.isAdopted = option instanceof AdoptedIndexes;
    if (option instanceof AdoptedIndexes) this.declared = option.byName;
    else this.declared = option === undefined ? new Map() : declarations(codec.prefix, option);
    this.#codec = codec;
  }

  named(name: string): IndexLayout {
    const index = this.declared.get(name);
    if (index !== undefined) return index;
    const names = [...this.declared.keys()].join(', ') || 'none';
    throw new InvalidArgumentError(
      `the index must be declared in collection('${this.#codec.prefix}', schema, { indexes }), which has ${names}: got ${describe(name)}`,
    );
  }

  /**
   * Returns the indexes that a write must maintain. The transaction stores the declared ones that are new, except for a
   * delete, which must work on a full store.
   */
  async register(transaction: OpenTransaction, isDelete = false): Promise<IndexLayout[]> {
    const stored = parseDefinitions([await transaction.get(this.key)]);
    const added = [...this.declared.values()].filter((index) => findStored(stored, index) === undefined);
    if (added.length > 0 && !isDelete && !this.isAdopted) {
      transaction.initializes = this.key;
      // Only an empty collection must be unchanged at the commit. A busy first entry must not cause conflicts.
      const isEmpty =
        (await this.#isEmpty({ range: (keys) => transaction.peek(keys) })) && (await this.#isEmpty(transaction));
      const state = isEmpty ? 'ready' : 'building';
      for (const { definition } of added) stored.push({ ...definition, state });
      this.#save(transaction, stored);
    }
    return stored.filter(({ state }) => state !== 'dropped').map((each) => new IndexLayout(this.#codec.prefix, each));
  }

  /** Resolves with the index as it was before, or with null if it is neither stored nor declared. */
  async setState(transaction: OpenTransaction, name: string, state: 'ready' | 'dropped'): Promise<IndexLayout | null> {
    const stored = parseDefinitions([await transaction.get(this.key)]);
    const found = stored.find((each) => each.name === name) ?? this.declared.get(name)?.definition;
    if (found === undefined) return null;
    if (!stored.includes(found)) stored.push(found);
    if (found.state !== state) this.#save(transaction, stored.with(stored.indexOf(found), { ...found, state }));
    return new IndexLayout(this.#codec.prefix, found);
  }

  /** @param kv  what was read from `key` */
  stateOf(index: IndexLayout, kv: KeyValue | null): 'unregistered' | 'building' | 'ready' {
    const state = findStored(parseDefinitions([kv]), index)?.state ?? 'unregistered';
    if (state !== 'dropped') return state;
    throw index.error('indexDropped', 'was dropped: remove its declaration, or declare it under a new name');
  }

  /** @param kv  what `reader` has read from `key` */
  async requireReady(reader: Reader, index: IndexLayout, kv: KeyValue | null): Promise<void> {
    const state = this.stateOf(index, kv);
    if (state === 'ready' || (state === 'unregistered' && (await this.#isEmpty(reader)))) return;
    const call = `collection.index('${index.definition.name}').build()`;
    throw index.error(
      'indexNotReady',
      `does not cover the existing entries yet: call ${call}, or wait until it has finished`,
    );
  }

  async #isEmpty(reader: Pick<Reader, 'range'>): Promise<boolean> {
    for await (const kv of reader.range({ prefix: this.#codec.prefix })) {
      if (!(await this.#codec.isLock(kv))) return false;
    }
    return true;
  }

  #save(transaction: OpenTransaction, indexes: readonly StoredIndexV1[]): void {
    transaction.put(this.key, JSON.stringify({ version: VERSION, indexes }));
  }
}

export function definitionKeys(collection: string): string[] {
  return [`${metadataPrefix(collection)}definitions`];
}

/** @param kvs  what was read from `definitionKeys` */
export function parseDefinitions(kvs: readonly (KeyValue | null)[]): StoredIndexV1[] {
  return kvs.flatMap((kv) => {
    if (kv === null) return [];
    const { version, indexes } = Object(jsonOrText(kv));
    if (version === VERSION && Array.isArray(indexes)) return indexes;
    const problem = `"${kv.keyText}" has no index definitions of version ${VERSION}`;
    throw new IndexError('indexMismatch', '', `${problem}: upgrade Coterie, or restore the key if it was overwritten`);
  });
}

function findStored(stored: readonly StoredIndexV1[], declared: IndexLayout): StoredIndexV1 | undefined {
  const shape = ({ fields, unique }: StoredIndexV1): string => JSON.stringify({ fields, unique });
  const found = stored.find(({ name }) => name === declared.definition.name);
  if (found === undefined || shape(found) === shape(declared.definition)) return found;
  const problem = `is stored as ${shape(found)}, but declared as ${shape(declared.definition)}`;
  throw declared.error('indexMismatch', `${problem}: give the new definition a new name`);
}

function declarations(prefix: string, option: unknown): Map<string, IndexLayout> {
  const example = "{ fields: ['email'], unique: true }";
  if (!isFields(option))
    throw new InvalidArgumentError(`indexes must be an object such as { email: ${example} }: got ${describe(option)}`);
  if (INDEXES_PREFIX.startsWith(prefix) || prefix.startsWith(INDEXES_PREFIX))
    throw new InvalidArgumentError(
      `a collection with indexes must not overlap '${INDEXES_PREFIX}': got the prefix '${prefix}'`,
    );
  const declared = new Map<string, IndexLayout>();
  for (const [name, given] of Object.entries(option)) {
    const invalid = (problem: string) =>
      new InvalidArgumentError(`the index '${name}' must be declared like ${example}: ${problem}`);
    if (!isFields(given)) throw invalid(`got ${describe(given)}`);
    const { fields, unique = false, ...others } = given;
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) throw invalid(`there is no option "${unknown}"`);
    if (typeof unique !== 'boolean') throw invalid(`unique is ${describe(unique)}`);
    if (!isFieldList(fields)) throw invalid('fields must be an array of one or more distinct field names');
    declared.set(name, new IndexLayout(prefix, { name, fields: [...fields], unique, state: 'building' }));
  }
  return declared;
}

function isFieldList(fields: unknown): fields is string[] {
  if (!Array.isArray(fields) || fields.length === 0 || new Set(fields).size < fields.length) return false;
  return fields.every((field) => typeof field === 'string' && !field.split('.').includes(''));
}
