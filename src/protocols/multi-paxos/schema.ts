import { isCount as count } from '../../kernel/data/plain.ts';
import type { Ballot } from './ballot.ts';
import type { Vote } from './log.ts';
import type { Membership, MembershipChange, NodeAddresses, QuorumSizes } from './membership.ts';
import type { Command, PaxosMessage, Value } from './messages.ts';

/** These messages pass only between a replica and its own node. */
type InnerMessage = Extract<
  PaxosMessage,
  {
    readonly type:
      | 'abdicate'
      | 'damaged'
      | 'disconnected'
      | 'settle'
      | 'trim'
      | 'flushed'
      | 'promiseKept'
      | 'room'
      | 'vigil'
      | 'silent'
      | 'read';
  }
>;
export type PeerMessage = Exclude<PaxosMessage, InnerMessage>;

type Check = (value: unknown) => boolean;
type Shape<T> = { readonly [Field in keyof T]-?: Check };

const text: Check = (value) => typeof value === 'string';
const flag: Check = (value) => typeof value === 'boolean';
const bytes: Check = (value) => value instanceof Uint8Array;
const anything: Check = () => true;
const time: Check = (value) => typeof value === 'number' && Number.isFinite(value);

const one =
  <T extends string>(...of: readonly T[]): Check =>
  (value) =>
    of.includes(value as T);
const either =
  (...checks: readonly Check[]): Check =>
  (value) =>
    checks.some((check) => check(value));
const maybe =
  (check: Check): Check =>
  (value) =>
    value === null || check(value);
/** Members of earlier versions leave such a field out. */
const optional = (check: Check): Check => either((value) => value === undefined, check);
const list =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const pair =
  (first: Check, second: Check): Check =>
  (value) =>
    Array.isArray(value) && value.length === 2 && first(value[0]) && second(value[1]);
const map =
  (key: Check, held: Check): Check =>
  (value) =>
    value instanceof Map && [...value].every(([each, what]) => key(each) && held(what));

/** Checks an object with these fields, each as it should be. */
function shape<T extends object>(fields: Shape<T>): Check {
  const checks = Object.entries<Check>(fields);
  return (value) => {
    if (typeof value !== 'object' || value === null) return false;
    const held = value as Readonly<Record<string, unknown>>;
    for (const [name, check] of checks) if (!check(held[name])) return false;
    return true;
  };
}

/** Checks one of several objects, which their `type` tells apart. */
function union<T extends { readonly type: string }>(
  kinds: {
    readonly [Kind in T['type']]: Shape<Omit<Extract<T, { readonly type: Kind }>, 'type'>>;
  },
): Check {
  const checks = new Map(Object.entries<Shape<object>>(kinds).map(([type, fields]) => [type, shape(fields)]));
  return (value) => {
    if (typeof value !== 'object' || value === null) return false;
    return checks.get((value as { readonly type: string }).type)?.(value) ?? false;
  };
}

const ballot = shape<Ballot>({ round: count, node: text });
const place = shape<{ host: string; port: number }>({ host: text, port: count });
const addresses = shape<NodeAddresses>({ peer: maybe(place), client: text });
const membership = shape<Membership>({
  cluster: text,
  voters: list(text),
  learners: list(text),
  quorums: maybe(shape<QuorumSizes>({ prepare: count, accept: count })),
  addresses: map(text, addresses),
  joining: map(text, maybe(text)),
  removed: list(text),
  format: optional(count),
  plan: optional(count),
});
const change = union<MembershipChange>({
  addLearner: { node: text, to: optional(addresses) },
  join: { node: text, to: addresses, replaces: maybe(text) },
  promote: { node: text },
  demote: { node: text },
  remove: { node: text },
  upgrade: { node: text, format: count },
  move: { node: text, to: addresses },
});
const command = union<Command>({
  open: { client: text, nonce: text, isSecret: anything },
  execute: { client: text, session: count, sequence: count, acknowledged: count, principal: text, body: bytes },
});
const value = union<Value>({
  listener: { change },
  noop: {},
  tick: { timeMs: time },
  due: { timeMs: time, commands: list(bytes) },
  commands: { timeMs: time, commands: list(command) },
  packed: { timeMs: time, bytes },
  membership: { membership },
});
const vote = shape<Vote>({ slot: count, ballot, value });

const message = union<PeerMessage>({
  preVote: { ballot, chosen: count },
  preVoteGranted: { ballot },
  prepare: { ballot, from: count, released: maybe(ballot), waits: optional(flag) },
  promised: { ballot, from: count, votes: list(vote), complete: flag, leaseLeftMs: optional(count) },
  accept: { ballot, slot: count, value, chosen: count },
  accepted: { ballot, slot: count },
  rejected: { promised: ballot },
  heartbeat: {
    ballot,
    beat: count,
    sentAtMs: time,
    leaseMs: optional(count),
    hasWaited: optional(flag),
    chosen: count,
    isFull: flag,
    rests: optional(flag),
  },
  heartbeatAck: {
    ballot,
    beat: count,
    sentAtMs: time,
    leaseMs: optional(count),
    chosen: count,
    isShort: flag,
    rests: optional(flag),
  },
  wake: {},
  alive: { life: count, asks: flag },
  news: { ballot, from: count, values: list(value), chosen: count, isFull: flag },
  takeOver: { released: ballot },
  fetch: { from: count, needsSnapshot: flag },
  learn: { ballot, from: count, values: list(value), chosen: count },
  snapshot: { slot: count, removedBelow: text },
  fetchRows: { slot: count, from: text, to: text, held: list(text) },
  snapshotRows: {
    slot: count,
    from: text,
    to: text,
    entries: list(pair(text, bytes)),
    removed: list(text),
    more: flag,
  },
  request: { command },
  reply: { session: count, sequence: count, reply: anything },
  opened: { nonce: text, session: count },
  refused: {
    of: either(text, count),
    session: count,
    reason: one('noLeader', 'overloaded', 'noSpace', 'sessionExpired', 'acknowledged'),
    definite: flag,
  },
  consult: { client: text, id: count, question: bytes },
  readReply: { id: count, reply: anything },
  readIndex: { id: count },
  readIndexReply: { id: count, ballot, index: count },
  changeMembership: { client: text, id: count, change },
  membershipChanged: { id: count, refused: maybe(text) },
});

/** Tells whether one member may send this to another: bytes from a network may be anybody's. */
export function isPeerMessage(received: unknown): received is PeerMessage {
  return message(received);
}
