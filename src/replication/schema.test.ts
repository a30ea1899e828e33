import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group } from '../../test/simulation/group.ts';
import { decode, encode, type Message, nodeOf, Random } from '../exports/kernel.ts';
import { Replica } from '../exports/protocols.ts';
import { isPeerMessage } from './schema.ts';

/** Returns a few sample messages of each type, recorded from a run in which peers exchange every type. */
function messagesOfARun(): Map<string, Message[]> {
  const sent = new Map<string, Message[]>();
  class Watched extends Replica {
    override onMessage(...[from, message]: Parameters<Replica['onMessage']>): void {
      if (nodeOf(from) !== this.node && message.type !== 'abdicate') keep(message);
      super.onMessage(from, message);
    }
  }
  const keep = (message: Message): void => {
    const seen = sent.get(message.type) ?? [];
    if (seen.length < 20) sent.set(message.type, [...seen, message]);
  };
  const small = { flushBytes: 500, flushMs: 200, retainedBytes: 0, pageBytesMax: 200 };
  const group = new Group('abc', { replica: Watched, limits: small });
  const leader = group.lead();
  const [first = '', second = ''] = group.others(leader);
  group.run(200);
  group.sim.crash(first);
  for (let n = 0; n < 20; n += 1) group.execute(second, `value ${n}`);
  group.outcome(group.query(second));
  group.run(1_000);
  group.sim.restart(first);
  group.join('d');
  const to = { peer: { host: 'there', port: 1 }, client: '' };
  group.change(second, { type: 'join', node: 'd', to, replaces: first });
  group.run(5_000);
  group.toReplica(leader, { type: 'abdicate' });
  group.run(3_000);
  return sent;
}

/**
 * Message types that are safe to deliver even if corrupted. With other types, a faulty member can get values chosen
 * that no client wrote.
 */
const HARMLESS: ReadonlySet<string> = new Set([
  'heartbeatAck',
  'reply',
  'refused',
  'readIndexReply',
  'fetch',
  'preVote',
]);

/** Returns a copy of the value in which one part is removed, or replaced by a value of another type. */
function damaged(value: unknown, random: Random): unknown {
  if (typeof value === 'object' && value !== null && !(value instanceof Uint8Array) && random.chance(0.8)) {
    const copy = structuredClone(value) as Record<string, unknown>;
    const keys = Object.keys(copy);
    const key = random.pick(keys.length > 0 ? keys : ['none']);
    if (random.chance(0.2)) delete copy[key];
    else copy[key] = damaged(copy[key], random);
    return copy;
  }
  return random.pick([undefined, null, -1, 0.5, Number.NaN, 'text', {}, [], [null], new Map([[1, 2]]), true, 7n]);
}

test('valid peer messages are accepted, and corrupted ones crash no replica', () => {
  const sent = messagesOfARun();
  for (const kind of ['accept', 'accepted', 'promised', 'heartbeat', 'snapshotRows', 'learn', 'takeOver', 'request']) {
    assert.ok(sent.has(kind), `the run has no ${kind}`);
  }
  for (const message of [...sent.values()].flat()) assert.ok(isPeerMessage(decode(encode(message))), message.type);

  const random = new Random('strangers');
  const group = new Group('abc');
  group.execute(group.lead(), 'first');
  let dropped = 0;
  for (const message of [...sent.values()].flat()) {
    for (let round = 0; round < 60; round += 1) {
      const received = damaged(message, random);
      if (!isPeerMessage(received)) dropped += 1;
      else if (HARMLESS.has(received.type)) {
        group.toReplica(random.pick(['a', 'b', 'c']), received);
      }
    }
  }
  assert.ok(dropped > 1_000, `${dropped} were dropped`);
  assert.equal(group.execute(group.lead(), 'last'), 2);
});

test('messages without their fields, and node-local messages, are rejected from peers', () => {
  for (const type of ['accept', 'prepare', 'request', 'flushed', 'abdicate', 'read', 'call', 'toString', '']) {
    assert.equal(isPeerMessage({ type }), false, type);
  }
  assert.equal(isPeerMessage({ type: 'flushed', chosen: 5 }), false);
});
