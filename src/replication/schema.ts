/**
 * Schemas of the messages that replicas exchange and the values in their logs, in data format version 4. Fields that
 * were added after that version are optional.
 *
 * The in-memory objects are encoded as they are, without conversion, so their fields cannot be renamed.
 */

import type { Address } from '../kernel/address.ts';
import { isCount } from '../kernel/data/plain.ts';
import {
  anything,
  bytes,
  count,
  finite,
  flag,
  list,
  nullable,
  oneOf,
  open,
  optional,
  readonlyMap,
  record,
  type Schema,
  scalar,
  strict,
  text,
  tuple,
  union,
} from '../kernel/data/schema.ts';
import type { Ballot } from './ballot.ts';
import type { Slot, Vote } from './log.ts';
import type { Advertised, Membership, MembershipChange, NodeAddresses, QuorumSizes } from './membership/membership.ts';
import type { Succession } from './membership/succession.ts';
import type { Command, PaxosMessage, ReplicaRecord, Value } from './messages.ts';

/** Messages that never leave the replica's node. */
type LocalMessage = Extract<
  PaxosMessage,
  {
    readonly type:
      | 'abdicate'
      | 'damaged'
      | 'disconnected'
      | 'settle'
      | 'trim'
      | 'scrub'
      | 'truncate'
      | 'flushed'
      | 'promiseKept'
      | 'room'
      | 'vigil'
      | 'silent'
      | 'read';
  }
>;
/** The messages that one member may send to another. */
export type PeerMessage = Exclude<PaxosMessage, LocalMessage>;

export const slotV4: Schema<Slot> = scalar('a slot number', isCount);
const address = scalar<Address>('an address', (value) => typeof value === 'string');

export const ballotV4: Schema<Ballot> = strict(record<Ballot>({ round: ['round', count], node: ['node', text] }));
/**
 * Extra fields are allowed (`open`), because earlier releases stored the endpoint object that the application passed
 * in, including any fields besides `host` and `port`.
 */
const endpointV4 = open(record<{ host: string; port: number }>({ host: ['host', text], port: ['port', count] }));
const advertisedV7 = record<Advertised>({
  name: ['name', text],
  peerUrls: ['peerUrls', list(text)],
  clientUrls: ['clientUrls', list(text)],
});
const addressesV4 = record<NodeAddresses>({
  peer: ['peer', nullable(endpointV4)],
  client: ['client', text],
  advertised: ['advertised', optional(advertisedV7)],
  instance: ['instance', optional(text)],
});
const successionV10 = record<Succession>({ predecessor: ['predecessor', text], isTakingOver: ['isTakingOver', flag] });
export const membershipV4: Schema<Membership> = record<Membership>({
  cluster: ['cluster', text],
  voters: ['voters', list(text)],
  learners: ['learners', list(text)],
  quorums: ['quorums', nullable(record<QuorumSizes>({ prepare: ['prepare', count], accept: ['accept', count] }))],
  addresses: ['addresses', readonlyMap(text, addressesV4)],
  joining: ['joining', readonlyMap(text, nullable(text))],
  removed: ['removed', list(text)],
  format: ['format', optional(count)],
  foundingFormat: ['foundingFormat', optional(count)],
  plan: ['plan', optional(count)],
  successors: ['successors', optional(readonlyMap(text, successionV10))],
});
const changeV4 = strict(
  union<MembershipChange>({
    addLearner: { node: ['node', text], to: ['to', optional(addressesV4)] },
    join: { node: ['node', text], to: ['to', addressesV4], replaces: ['replaces', nullable(text)] },
    promote: { node: ['node', text] },
    demote: { node: ['node', text] },
    remove: { node: ['node', text] },
    upgrade: { node: ['node', text], format: ['format', count] },
    move: { node: ['node', text], to: ['to', addressesV4] },
    addSuccessor: { node: ['node', text], to: ['to', addressesV4], predecessor: ['predecessor', text] },
    handOver: { node: ['node', text] },
    barrier: { node: ['node', text] },
  }),
);
const commandV4 = strict(
  union<Command>({
    open: { client: ['client', address], nonce: ['nonce', text], isSecret: ['isSecret', optional(flag)] },
    execute: {
      client: ['client', address],
      session: ['session', count],
      sequence: ['sequence', count],
      acknowledged: ['acknowledged', count],
      principal: ['principal', text],
      body: ['body', bytes],
    },
  }),
);
const valueV4 = strict(
  union<Value>({
    listener: { change: ['change', changeV4] },
    noop: {},
    tick: { timeMs: ['timeMs', finite] },
    due: { timeMs: ['timeMs', finite], commands: ['commands', list(bytes)] },
    commands: { timeMs: ['timeMs', finite], commands: ['commands', list(commandV4)] },
    packed: { timeMs: ['timeMs', finite], bytes: ['bytes', bytes] },
    membership: { membership: ['membership', membershipV4] },
  }),
);
const voteV4 = strict(
  record<Vote>({ slot: ['slot', slotV4], ballot: ['ballot', ballotV4], value: ['value', valueV4] }),
);

/** The records of a replica in the write-ahead log. */
export const replicaRecordV4: Schema<ReplicaRecord> = union<ReplicaRecord>({
  promised: { ballot: ['ballot', ballotV4] },
  accepted: { vote: ['vote', voteV4], chosen: ['chosen', slotV4] },
  base: {
    ballot: ['ballot', ballotV4],
    base: ['base', slotV4],
    chosen: ['chosen', slotV4],
    membership: ['membership', membershipV4],
  },
});

const nonceOrSequence = scalar<string | number>(
  'a nonce or a number',
  (value) => typeof value === 'string' || isCount(value),
);

const messageV4 = union<PeerMessage>({
  preVote: { ballot: ['ballot', ballotV4], chosen: ['chosen', slotV4] },
  preVoteGranted: { ballot: ['ballot', ballotV4], pageBytes: ['pageBytes', optional(count)] },
  prepare: {
    ballot: ['ballot', ballotV4],
    from: ['from', slotV4],
    released: ['released', nullable(ballotV4)],
    waits: ['waits', optional(flag)],
    nextWithinMs: ['nextWithinMs', optional(count)],
  },
  promised: {
    ballot: ['ballot', ballotV4],
    from: ['from', slotV4],
    votes: ['votes', list(voteV4)],
    complete: ['complete', flag],
    leaseLeftMs: ['leaseLeftMs', optional(count)],
  },
  accept: {
    ballot: ['ballot', ballotV4],
    slot: ['slot', slotV4],
    value: ['value', valueV4],
    chosen: ['chosen', slotV4],
    busyMs: ['busyMs', optional(count)],
  },
  accepted: { ballot: ['ballot', ballotV4], slot: ['slot', slotV4] },
  rejected: { promised: ['promised', ballotV4] },
  heartbeat: {
    ballot: ['ballot', ballotV4],
    beat: ['beat', count],
    sentAtMs: ['sentAtMs', finite],
    leaseMs: ['leaseMs', optional(count)],
    hasWaited: ['hasWaited', optional(flag)],
    waivesLease: ['waivesLease', optional(flag)],
    isCutOff: ['isCutOff', optional(flag)],
    busyMs: ['busyMs', optional(count)],
    chosen: ['chosen', slotV4],
    isFull: ['isFull', flag],
    rests: ['rests', optional(flag)],
  },
  heartbeatAck: {
    ballot: ['ballot', ballotV4],
    beat: ['beat', count],
    sentAtMs: ['sentAtMs', finite],
    leaseMs: ['leaseMs', optional(count)],
    chosen: ['chosen', slotV4],
    isShort: ['isShort', flag],
    rests: ['rests', optional(flag)],
  },
  wake: {},
  alive: { life: ['life', count], asks: ['asks', flag] },
  news: {
    ballot: ['ballot', ballotV4],
    from: ['from', slotV4],
    values: ['values', list(valueV4)],
    chosen: ['chosen', slotV4],
    isFull: ['isFull', flag],
  },
  takeOver: { released: ['released', ballotV4] },
  fetch: { from: ['from', slotV4], needsSnapshot: ['needsSnapshot', flag] },
  learn: {
    ballot: ['ballot', ballotV4],
    from: ['from', slotV4],
    values: ['values', list(valueV4)],
    chosen: ['chosen', slotV4],
  },
  snapshot: { slot: ['slot', slotV4], removedBelow: ['removedBelow', text] },
  fetchRows: { slot: ['slot', slotV4], from: ['from', text], to: ['to', text], held: ['held', list(text)] },
  snapshotRows: {
    slot: ['slot', slotV4],
    from: ['from', text],
    to: ['to', text],
    entries: ['entries', list(tuple(text, bytes))],
    removed: ['removed', list(text)],
    more: ['more', flag],
  },
  request: { command: ['command', commandV4], timeoutMs: ['timeoutMs', optional(count)] },
  reply: { session: ['session', count], sequence: ['sequence', count], reply: ['reply', anything] },
  opened: { nonce: ['nonce', text], session: ['session', count] },
  refused: {
    of: ['of', nonceOrSequence],
    session: ['session', count],
    reason: ['reason', oneOf('noLeader', 'overloaded', 'noSpace', 'sessionExpired', 'acknowledged')],
    definite: ['definite', flag],
  },
  consult: {
    client: ['client', address],
    id: ['id', count],
    question: ['question', bytes],
    needsQuorum: ['needsQuorum', optional(flag)],
    promised: ['promised', optional(ballotV4)],
  },
  readReply: { id: ['id', count], reply: ['reply', anything], acceptsBatches: ['acceptsBatches', optional(flag)] },
  readIndex: {
    id: ['id', count],
    needsQuorum: ['needsQuorum', optional(flag)],
    promised: ['promised', optional(ballotV4)],
  },
  readIndexReply: { id: ['id', count], ballot: ['ballot', ballotV4], index: ['index', slotV4] },
  changeMembership: { client: ['client', address], id: ['id', count], change: ['change', changeV4] },
  membershipChanged: { id: ['id', count], refused: ['refused', nullable(text)] },
});

/** Returns whether a value received from the network is a well-formed message that one member may send to another. */
export function isPeerMessage(received: unknown): received is PeerMessage {
  return messageV4.check(received, 'ignore') === null;
}
