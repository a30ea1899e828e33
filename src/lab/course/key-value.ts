/** The key-value service that all built-in labs implement: its requests, replies and sequential specification. */
import type { NodeId } from '../../kernel/address.ts';
import { ILLEGAL, type SequentialModel, UNKNOWN } from '../histories/sequential-model.ts';
import type { Cluster } from './cluster.ts';
import type { Body, Variation } from './lab.ts';

/** Builds the requests of the key-value service. */
export const kv: {
  /** The reply is `{type: "get_ok", value}`. The value of a key that was never written is null. */
  get(key: string): Body;
  /** The reply is `{type: "put_ok"}`. */
  put(key: string, value: string): Body;
  /** The reply is `{type: "append_ok", value}`, with the key's new value. */
  append(key: string, value: string): Body;
} = {
  get: (key) => ({ type: 'get', key }),
  put: (key, value) => ({ type: 'put', key, value }),
  append: (key, value) => ({ type: 'append', key, value }),
};

/** The sequential specification of the key-value service. Keys are independent, so its state is one key's value. */
export const keyValueModel: SequentialModel<string | null, Body, Body> = {
  name: 'key-value store',
  init: () => null,
  partition: (request) => String(request['key']),
  changesNothing: ({ type }) => type === 'get',
  apply(value, request, reply) {
    if (request.type === 'put') return String(request['value']);
    const next = request.type === 'append' ? `${value ?? ''}${request['value']}` : value;
    return reply === UNKNOWN || reply['value'] === next ? next : ILLEGAL;
  },
};

export const KEY_VALUE_VARIATION: Variation = { nodes: true, values: true, keys: (_, letters) => letters };

/** Checks the form of a reply to `get`, `put` or `append`. Further fields are ignored. */
export function checkKeyValueReply(request: Body, reply: Body): string | null {
  if (reply.type !== `${request.type}_ok`) return `its type must be "${request.type}_ok"`;
  const { value } = reply;
  if (request.type === 'get' && typeof value !== 'string' && value !== null)
    return 'it needs a "value", which is a string, or null for a key that was never written';
  if (request.type === 'append' && typeof value !== 'string') return 'it needs a "value", the key\'s new value';
  return null;
}

/**
 * Returns random requests for a client. Every written value is unique in the run, so a lost or repeated write shows.
 * Puts keep the values short.
 */
export function randomRequests({ random }: Cluster, client: NodeId, count: number, keys: readonly string[]): Body[] {
  const batch = random.integer(36 ** 2).toString(36);
  return Array.from({ length: count }, (_, index) => {
    const [key, value] = [random.pick(keys), `${client}.${batch}${index};`];
    return random.pick([kv.get(key), kv.get(key), kv.append(key, value), kv.append(key, value), kv.put(key, value)]);
  });
}
