import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Connection, SilenceError } from './connection.ts';
import { PeerLink } from './peer-link.ts';
import { OutdatedPeerError } from './release-check.ts';

class FakeConnection {
  incarnation = 'first';
  lastReceivedMs = performance.now();
  isClosed = false;
  readonly #link: PeerLink;

  constructor(link: PeerLink) {
    this.#link = link;
  }

  get asReal(): Connection {
    return this as unknown as Connection;
  }

  ready(): this {
    this.receive();
    this.#link.onReady(this.asReal);
    return this;
  }

  receive(): void {
    this.lastReceivedMs = performance.now();
  }

  check(): void {
    if (performance.now() - this.lastReceivedMs > 10_000) this.close(new SilenceError());
  }

  close(reason: Error | null = null): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#link.onClosed(this.asReal, reason);
  }
}

/** A link from `node` to "b", in virtual time. Its connection became ready half a second before the first check. */
function connected(t: TestContext, node = 'a') {
  let nowMs = 500;
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(performance, 'now', () => nowMs);
  const immediates: (() => void)[] = [];
  t.mock.method(globalThis, 'setImmediate', (call) => immediates.push(call));
  const dials: FakeConnection[] = [];
  const seen = { disconnections: 0, events: [] as unknown[], ports: [] as number[] };
  const link: PeerLink = new PeerLink('b', {
    node,
    isClosed: () => false,
    dial: (_peer, { port }) => {
      seen.ports.push(port);
      return dials[dials.push(new FakeConnection(link)) - 1].asReal;
    },
    onDisconnected: () => (seen.disconnections += 1),
    log: (_line, fields) => seen.events.push(fields?.event),
  });
  link.endpoints = [1, 2].map((port) => ({ host: 'b', port }));
  /**
   * Advances virtual time.
   *
   * @param poll  called where the event loop would read from sockets
   */
  const pass = (ms: number, poll = () => {}): void => {
    for (let step = 0; step < ms; step += 50) {
      nowMs += 50;
      if (nowMs % 1_000 === 0) link.check();
      t.mock.timers.tick(nowMs % 1_000 === 0 ? 0 : 50);
      poll();
      for (const call of immediates.splice(0)) call();
      if (nowMs % 1_000 === 950) t.mock.timers.tick(50);
    }
  };
  const pause = (ms: number): void => {
    nowMs += ms;
  };
  return { link, old: new FakeConnection(link).ready(), dials, seen, pass, pause };
}

for (const [node, silenceMs] of [
  ['a', 4_000],
  ['c', 4_500],
] as const) {
  test(`${node} dials b after ${silenceMs} ms of silence, and keeps the old connection until the new one is ready`, (t) => {
    const { link, old, dials, seen, pass } = connected(t, node);
    pass(silenceMs - 100);
    assert.equal(dials.length, 0);
    pass(100);
    assert.equal(dials.length, 1);
    pass(3_000);
    assert.deepEqual([dials.length, link.connection === old.asReal, old.isClosed], [1, true, false]);
    assert.equal(dials[0].ready().asReal, link.connection);
    assert.deepEqual([old.isClosed, seen.disconnections], [true, 0]);
    assert.deepEqual(seen.events, ['peerConnected', 'peerSilent', 'peerConnected']);
  });
}

test('an idle connection, with a ping every three seconds, sets no timer', (t) => {
  const { old, dials, pass } = connected(t);
  const timers = t.mock.method(globalThis, 'setTimeout');
  for (let ping = 0; ping < 10; ping += 1) {
    pass(3_000);
    old.receive();
  }
  assert.deepEqual([dials.length, timers.mock.callCount()], [0, 0]);
  timers.mock.restore();
});

test('a pause of the local process is not mistaken for a silent peer', (t) => {
  const { old, dials, pass, pause } = connected(t);
  pause(5_450);
  pass(2_000, () => old.receive());
  assert.equal(dials.length, 0);
});

test('a redial continues when the old connection revives, because the peer may have accepted it', (t) => {
  const { old, dials, pass } = connected(t);
  pass(4_000);
  pass(2_000, () => old.receive());
  assert.equal(dials[0].isClosed, false);
});

test('closing the old connection reports no disconnect if the redial succeeds', (t) => {
  const { old, dials, seen, pass } = connected(t);
  pass(4_000);
  old.close(new Error('read ECONNRESET'));
  pass(1_000);
  dials[0].ready();
  assert.deepEqual([seen.disconnections, seen.events.includes('peerLost')], [0, false]);
});

const CRASHES: Record<string, (state: ReturnType<typeof connected>) => void> = {
  'the dial fails too': ({ dials }) => dials[0].close(),
  'no reply follows': ({ pass }) => pass(3_000),
  'another incarnation replies': ({ dials }) => Object.assign(dials[0], { incarnation: 'second' }).ready(),
  'the peer moves': ({ link }) => link.setEndpoints([{ host: 'b', port: 3 }]),
};

for (const [what, happen] of Object.entries(CRASHES)) {
  test(`the close of the old connection during a redial is reported once if ${what}`, (t) => {
    const state = connected(t);
    state.pass(4_000);
    state.old.close();
    happen(state);
    assert.equal(state.seen.disconnections, 1);
    state.pass(1_000);
    state.dials.at(-1)?.close();
    assert.equal(state.seen.disconnections, what === 'another incarnation replies' ? 2 : 1);
  });
}

test('a restart of the peer is reported, although its old connection has never closed', (t) => {
  const { old, dials, seen, pass } = connected(t);
  pass(4_000);
  Object.assign(dials[0], { incarnation: 'second' }).ready();
  assert.deepEqual([old.isClosed, seen.disconnections], [true, 1]);
});

test('a peer that moves after a failed redial is dialed at its new address', (t) => {
  const { link, dials, seen, pass } = connected(t);
  pass(4_000);
  dials[0].close();
  link.setEndpoints([3, 2].map((port) => ({ host: 'b', port })));
  assert.deepEqual(seen.ports, [1, 3]);
});

test('a failed redial keeps the old connection, and is retried at the next address', (t) => {
  const { link, old, dials, seen, pass } = connected(t);
  pass(4_000);
  dials[0].close(new Error('connect ECONNREFUSED'));
  pass(1_000);
  dials[1].close();
  pass(5_000, () => old.receive());
  assert.deepEqual([link.connection === old.asReal, seen.disconnections, seen.ports], [true, 0, [1, 2]]);
  assert.deepEqual(seen.events, ['peerConnected', 'peerSilent']);
  old.close();
  assert.equal(seen.disconnections, 1);
});

test('an unanswered redial delays neither the disconnect nor the next dial', (t) => {
  const { dials, seen, pass } = connected(t);
  pass(10_600);
  assert.deepEqual([seen.disconnections, dials.map(({ isClosed }) => isClosed)], [1, [true, false]]);
});

test('when both sides redial at once, the dial of the node with the lower name wins', async (t) => {
  await t.test('the node with the lower name continues its dial', (t) => {
    const { link, dials, seen, pass } = connected(t, 'a');
    pass(5_000);
    new FakeConnection(link).ready().close();
    assert.equal(dials[0].isClosed, false);
    dials[0].ready();
    assert.equal(seen.disconnections, 0);
  });
  await t.test("the lower node refuses the peer's late dial, but accepts a restarted peer or a later dial", (t) => {
    const { link, dials, pass } = connected(t, 'a');
    assert.equal(link.isAbandonedDial('first'), false);
    pass(5_000);
    dials[0].ready();
    assert.deepEqual([link.isAbandonedDial('first'), link.isAbandonedDial('second')], [true, false]);
    pass(4_000, () => dials[0].receive());
    assert.equal(link.isAbandonedDial('first'), false);
  });
  await t.test('the node with the higher name abandons its dial', (t) => {
    const { link, dials, seen, pass } = connected(t, 'c');
    pass(5_000);
    new FakeConnection(link).ready();
    assert.deepEqual([dials[0].isClosed, seen.disconnections], [true, 0]);
  });
});

test('a link closed during a redial closes both connections, and stops dialing', (t) => {
  const { link, old, dials, seen, pass } = connected(t);
  pass(4_000);
  link.close();
  pass(5_000);
  assert.deepEqual([old.isClosed, dials.map(({ isClosed }) => isClosed), seen.disconnections], [true, [true], 0]);
});

test('after refusing an outdated peer, a node waits for that peer to dial before retrying', (t) => {
  const { old, dials, pass } = connected(t);
  old.close();
  pass(100);
  dials[0].close(new OutdatedPeerError('too old'));
  pass(5_000);
  assert.equal(dials.length, 1);
  pass(1_200);
  assert.equal(dials.length, 2);
});
