/** The sharded store as the application sees it: keys, transactions, and the sequential specification. */
import { assert } from '../../../../kernel/assert.ts';
import type { Json } from '../../../../kernel/data/json.ts';
import { isObject } from '../../../../kernel/is-object.ts';
import { ILLEGAL, type SequentialModel, UNKNOWN } from '../../../histories/sequential-model.ts';
import { checkKeyValueReply, keyValueModel } from '../../key-value.ts';
import type { Body, Lab } from '../../lab.ts';
import {
  applyAdministrative,
  type Configuration,
  checkAdministrativeReply,
  isAdministrative,
  type KnownConfiguration,
} from './configuration.ts';

/** The first configuration of every test. */
export const INITIAL: Configuration = {
  number: 0,
  members: ['g1', 'g2'],
  owners: ['g1', 'g1', 'g1', 'g1', 'g1', 'g2', 'g2', 'g2', 'g2', 'g2'],
};

/** Returns a key of the shard that the built-in tests keep out of transactions. */
export function plainKey(shard: number): string {
  return `k${shard}`;
}

/** Returns a key of the shard that the built-in tests use in transactions. */
export function transactionalKey(shard: number): string {
  return `t${shard}`;
}

export function transaction(...operations: readonly Body[]): Body {
  return { type: 'transaction', operations };
}

function operationsOf(request: Body): readonly Body[] {
  return request.type === 'transaction' ? (request['operations'] as readonly Body[]) : [request];
}

interface Store {
  readonly configuration: KnownConfiguration;
  readonly values: Readonly<Record<string, string>>;
}

/** A transaction is one operation of this model, so linearizability is strict serializability. */
export const shardedStoreModel: SequentialModel<Store, Body, Body> = {
  name: 'sharded store',
  init: () => ({ configuration: INITIAL, values: {} }),
  partition: (request) => (isAdministrative(request) ? 'configuration' : 'keys'),
  // A query is left out because it can reveal the assignment that an unanswered join or leave has chosen.
  changesNothing: (request) => operationsOf(request).every(({ type }) => type === 'get'),
  apply(store, request, reply) {
    if (isAdministrative(request)) {
      const configuration = applyAdministrative(store.configuration, request, reply);
      return configuration === ILLEGAL ? ILLEGAL : { ...store, configuration };
    }
    const values = { ...store.values };
    for (const [index, operation] of operationsOf(request).entries()) {
      const key = String(operation['key']);
      const value = keyValueModel.apply(values[key] ?? null, operation, resultAt(index, request, reply));
      if (value === ILLEGAL) return ILLEGAL;
      if (value !== null) values[key] = value;
    }
    return { ...store, values };
  },
};

/** Gives a partition of its own to each key that no transaction among the requests uses. */
export function partitionByKey(model: Lab['model'], requests: readonly Body[]): Lab['model'] {
  // A teacher's model may have other requests that span keys.
  if (model !== shardedStoreModel) return model;
  const transactions = requests.filter(({ type }) => type === 'transaction');
  const shared = new Set(transactions.flatMap(operationsOf).map(({ key }) => key));
  return {
    ...model,
    partition(request) {
      if (isAdministrative(request)) return 'configuration';
      return request.type === 'transaction' || shared.has(request['key']) ? 'keys' : String(request['key']);
    },
  };
}

function resultAt(index: number, request: Body, reply: Body | typeof UNKNOWN): Body | typeof UNKNOWN {
  if (reply === UNKNOWN || request.type !== 'transaction') return reply;
  const result = (reply['results'] as readonly Body[])[index];
  assert(result !== undefined, `a well-formed reply has no result ${index}`);
  return result;
}

/** Checks the form of a reply to any request of the lab. Further fields are ignored. */
export function checkShardedStoreReply(request: Body, reply: Body): string | null {
  if (isAdministrative(request)) return checkAdministrativeReply(request, reply);
  if (request.type !== 'transaction') return checkKeyValueReply(request, reply);
  if (reply.type !== 'transaction_ok') return 'its type must be "transaction_ok"';
  const { results } = reply;
  const operations = operationsOf(request);
  if (!Array.isArray(results) || results.length !== operations.length)
    return `it needs "results", a list with one reply for each of the ${operations.length} operations`;
  for (const [index, operation] of operations.entries()) {
    const result: Json = results[index];
    const problem = isObject(result) ? checkKeyValueReply(operation, result as Body) : 'it must be an object';
    if (problem !== null) return `results[${index}] is malformed: ${problem}`;
  }
  return null;
}
