import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, processOf } from '../../../kernel/address.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { put, range } from '../../machine/requests.ts';
import { ByHand, keysIn } from '../by-hand.fixture.ts';
import { ROUTER, replicaName } from '../map.ts';

const LOW = 2;

/** A store in which a test delays the sequencer's replies to the node that leads the low keys. */
class SlowSequencer extends ByHand {
  node = this.leaderOf(LOW);
  client = this.simulation.process(address(this.node, ROUTER)).sequencer;
  replies = this.holdReplies();

  constructor() {
    super({});
  }

  holdReplies() {
    return this.holdAll(
      ({ from, to, message }) =>
        processOf(from) === REPLICA && to === address(this.node, ROUTER) && message.type === 'readReply',
    );
  }

  send(request) {
    return this.begin({ type: 'request', request, principal: TRUSTED }, this.node);
  }

  /** Delivers the reply to the in-flight sequencer query after `ms`. */
  answerAfter(ms) {
    this.until(() => this.replies.held.length > 0);
    this.wait(ms);
    const { id } = this.client.inFlight;
    this.replies.release();
    this.until(() => this.client.inFlight?.id !== id);
    this.replies = this.holdReplies();
  }

  /** Returns the time between each delayed reply and the next query. A busy node gets its next read before the reply. */
  pausesAfter(delaysMs, { isBusy }) {
    this.send(range(bytes('a')));
    this.until(() => this.client.inFlight !== null);
    return delaysMs.map((delayMs) => {
      if (isBusy) this.send(range(bytes('a')));
      this.answerAfter(delayMs);
      const answeredAtMs = this.simulation.nowMs;
      if (!isBusy) this.send(range(bytes('a')));
      this.until(() => this.client.inFlight !== null);
      return Math.round(this.simulation.nowMs - answeredAtMs);
    });
  }
}

test('all writes that reach a leader during one sequencer query get their revisions from the next query', () => {
  const store = new SlowSequencer();
  store.send(range(bytes('a')));
  store.until(() => store.client.inFlight !== null);
  const writes = [...'abc'].map((key) => {
    const id = store.send(put(bytes(key), bytes('')));
    store.wait(10);
    return id;
  });
  const read = store.send(range(bytes('x')));
  store.answerAfter(1);
  store.answerAfter(0);
  const [first, ...others] = writes.map((id) => store.reply(id).revision);
  assert.deepEqual(others, [first + 1, first + 2]);
  assert.equal(keysIn(store.reply(read)), '');
});

test('after two slow sequencer replies in a row, a busy node waits 20 ms before each further query', () => {
  const [first, ...later] = new SlowSequencer().pausesAfter([30, 30, 30], { isBusy: true });
  assert(first < 10, `paused for ${first} ms after one slow reply`);
  assert.deepEqual(later, [20, 20]);
});

test('a node does not pause between sequencer queries that are slow because of large messages', () => {
  assert.deepEqual(new SlowSequencer().pausesAfter([90, 90, 90], { isBusy: true }).slice(1), [0, 0]);
});

test('a node with a single caller never pauses between sequencer queries', () => {
  assert.deepEqual(new SlowSequencer().pausesAfter([30, 30, 30], { isBusy: false }), [0, 0, 0]);
});

test('a longer round trip to a new sequencer causes no pause between queries', () => {
  const store = new SlowSequencer();
  store.client.roundTrips = { node: 'former leader', shortestMs: 0, latestMs: 0 };
  const pausesMs = store.pausesAfter([30, 30, 30], { isBusy: true });
  assert(Math.max(...pausesMs) < 10, `paused for ${pausesMs} ms`);
});

test('a read completes even if the message that tells a shard leader to query the sequencer is never delivered', () => {
  const store = new SlowSequencer();
  store.send(range(bytes('x')));
  store.until(() => store.client.inFlight !== null);
  const permits = store.holdAll(({ message }) => message.type === 'fetchNow');
  store.send(put(bytes('a'), bytes('')));
  const read = store.send(range(bytes('x')));
  store.until(() => store.client.waitingGroups.has(LOW));
  store.replies.release();
  assert.equal(keysIn(store.reply(read)), '');
  assert.equal(permits.held.length, 1);
});

test('a shard leader sends no extra heartbeat to announce a write while its next write waits for a low-latency sequencer', () => {
  const store = new SlowSequencer();
  const { term } = store.simulation.process(address(store.node, replicaName(LOW))).leader;
  const votes = store.holdAll(({ to, message }) => processOf(to) === replicaName(LOW) && message.type === 'accepted');
  const first = store.send(put(bytes('a'), bytes('')));
  store.answerAfter(0);
  store.send(put(bytes('b'), bytes('')));
  store.until(() => votes.held.length >= 2 && store.replies.held.length > 0);
  const regularBeat = term.beat + 1;
  store.until(() => term.beat === regularBeat);
  votes.release();
  store.reply(first);
  store.wait(10);
  assert.equal(term.beat, regularBeat);
});
