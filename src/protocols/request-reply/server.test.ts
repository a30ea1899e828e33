import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { METHODS, SERVER } from '../../../test/request-reply/system.ts';
import { type ArmedTimer, address, type Event, Node, Random, type Resident, step } from '../../exports/kernel.ts';
import { DEFAULT_AGREEMENT, duplicateLifetimeMs, retrySpanMs } from './agreement.ts';
import type { CallId, Reply, Request, RequestReplyMessage, Result } from './messages.ts';
import { CLIENT_BYTES, ENTRY_BYTES, keyOf } from './reply-cache.ts';
import { RequestServer, type ServerMessage, type ServerOutput } from './server.ts';

const CLIENT = address('c');
const DONE: Result = { type: 'done', body: new Uint8Array(0) };
const LIFETIME_MS = duplicateLifetimeMs(DEFAULT_AGREEMENT);

type DueTimer = ArmedTimer & { readonly dueMs: number };

/** Drives a server by hand, and notes what it asks to have executed and what it sends. */
class Driven {
  readonly server: RequestServer;
  nowMs = 0;
  readonly outputs: ServerOutput[] = [];
  readonly sent: RequestReplyMessage[] = [];
  readonly #resident: Resident<DueTimer>;
  readonly #node = new Node<DueTimer>(SERVER, {
    handle: ({ process }, event) => step(process, event, { self: SERVER, now: this.nowMs, choose: () => 0 }),
    write: () => assert.fail('the server has no disk'),
    flush: () => assert.fail('the server has no disk'),
    arm: (_, key, { timer, minMs }) => ({ key, timer, dueMs: this.nowMs + minMs }),
    disarm: () => {},
    send: (_, _to, message) => this.sent.push(message as RequestReplyMessage),
    output: (_, output) => this.outputs.push(output as ServerOutput),
  });

  constructor(cacheBytesMax = 10_000) {
    this.server = new RequestServer({ life: 1, agreement: DEFAULT_AGREEMENT, methods: METHODS, cacheBytesMax });
    this.#resident = this.#node.settle('', this.server);
    this.step({ type: 'start' });
  }

  step(event: Event): void {
    this.#node.give(this.#resident, event);
  }

  receive(message: ServerMessage): void {
    this.step({ type: 'message', from: message.type === 'executed' ? SERVER : CLIENT, message: { ...message } });
  }

  ask(id: Partial<CallId> = {}, more: Partial<Request> = {}): void {
    this.receive({
      type: 'request',
      id: { client: 'c', life: 1, sequence: 1, ...id },
      server: 1,
      semantics: 'atMostOnce',
      session: 0,
      acknowledged: 0,
      method: 'add',
      body: new Uint8Array(0),
      metadata: {},
      patienceMs: 1_000,
      spanMs: retrySpanMs(DEFAULT_AGREEMENT.retry),
      stamp: { atMs: this.nowMs, heldMs: 0 },
      ...more,
    });
  }

  execute(id: Partial<CallId> = {}, result: Result = DONE): void {
    this.receive({ type: 'executed', id: { client: 'c', life: 1, sequence: 1, ...id }, result });
  }

  pass(ms: number): void {
    const untilMs = this.nowMs + ms;
    const next = () => this.#resident.timers.values().find(({ dueMs }) => dueMs <= untilMs);
    for (let due = next(); due !== undefined && this.#node.take(this.#resident, due); due = next()) {
      this.nowMs = due.dueMs;
      this.step({ type: 'timer', timer: due.timer });
    }
    this.nowMs = untilMs;
  }

  get orphans(): string[] {
    return this.outputs.flatMap((output) => (output.type === 'orphaned' ? `${output.id.sequence} ${output.why}` : []));
  }

  get replies(): (readonly [Result['type'], boolean])[] {
    return this.sent
      .filter((message): message is Reply => message.type === 'reply')
      .map(({ result, final }) => [result.type, final]);
  }
}

test('a copy that may be for an earlier incarnation, or late, is refused with the current incarnation', () => {
  const driven = new Driven();
  driven.nowMs = 10_000;
  driven.ask({}, { server: 0 });
  driven.ask({}, { stamp: null });
  driven.ask({}, { stamp: { atMs: 7_000, heldMs: 900 } });
  assert.deepEqual(driven.outputs, []);
  assert.deepEqual(
    driven.sent.map(({ type }) => type),
    ['stale', 'stale', 'stale'],
  );
});

test('an entry lives until the last copy can arrive, and not half a second longer than it has to', () => {
  const driven = new Driven();
  driven.ask();
  driven.execute();
  driven.pass(LIFETIME_MS);
  driven.ask();
  assert.equal(driven.outputs.length, 1);
  driven.pass(LIFETIME_MS / 4);
  assert.ok(driven.server.cache.find({ client: 'c', life: 1, sequence: 1 }) === undefined);
});

describe('a reply is final', () => {
  const rejected: Result = { type: 'rejected', message: 'no' };
  for (const [name, more, final] of [
    ['if the server filters the call', {}, true],
    ['not if it is sent until it is answered', { semantics: 'atLeastOnce' }, false],
    ['not if its method skips the cache', { method: 'read' }, false],
    ['if the service filters it in a session', { semantics: 'exactlyOnce', session: 7 }, true],
  ] as const) {
    test(name, () => {
      const driven = new Driven();
      driven.ask({}, more);
      driven.execute({}, rejected);
      assert.deepEqual(driven.replies, [['rejected', final]]);
    });
  }
});

test('a client that sends copies for longer than the server remembers, or calls what is not there, is rejected', () => {
  const driven = new Driven();
  driven.ask({}, { spanMs: 3_601 });
  driven.ask({}, { method: 'toString' });
  assert.deepEqual(
    [driven.outputs, driven.replies],
    [
      [],
      [
        ['rejected', true],
        ['rejected', true],
      ],
    ],
  );
});

test('a reply that breaks its limit is a failure', () => {
  const driven = new Driven();
  driven.ask();
  driven.execute({}, { type: 'done', body: new Uint8Array(101) });
  assert.deepEqual(driven.replies, [['failed', true]]);
});

describe('an orphaned execution is notified', () => {
  test('when its caller has given up, or not been heard of for as long as it waits', () => {
    const driven = new Driven();
    for (const sequence of [1, 2, 3]) driven.ask({ sequence });
    driven.receive({ type: 'abandon', id: { client: 'c', life: 1, sequence: 1 } });
    driven.pass(900);
    driven.ask({ sequence: 3 });
    driven.pass(900);
    assert.deepEqual(driven.orphans, ['1 abandoned', '1 expired', '2 expired']);
  });

  test('when its client has started again: by a message of its own, or by the first request if that was lost', () => {
    for (const isLost of [false, true]) {
      const driven = new Driven();
      for (const sequence of [1, 2]) driven.ask({ sequence });
      if (isLost) driven.ask({ life: 2 });
      else driven.receive({ type: 'exterminate', client: 'c', life: 2 });
      assert.deepEqual(driven.orphans, ['1 exterminated', '2 exterminated']);
      driven.ask({ sequence: 3 });
      driven.ask({ sequence: 4 }, { semantics: 'atLeastOnce' });
      assert.equal(
        driven.outputs.filter(({ type }) => type === 'execute').length,
        isLost ? 3 : 2,
        'nobody waits for it',
      );
    }
  });
});

/** Draws any input at random. Copies of a call are alike: what it is goes by its sequence number. */
function drawEvent(driven: Driven, random: Random): void {
  const life = 1 + Math.floor(driven.nowMs / 20_000);
  const id = { client: random.pick(['a', 'b', 'c', 'd']), life, sequence: 1 + random.integer(12) };
  const dice = random.integer(100);
  if (dice < 50) {
    driven.ask(id, {
      semantics: id.sequence % 6 === 0 ? 'atLeastOnce' : 'atMostOnce',
      method: id.sequence % 5 === 0 ? 'read' : 'add',
      acknowledged: random.chance(0.2) ? random.integer(id.sequence) : 0,
      body: new Uint8Array(random.integer(60)),
      patienceMs: random.between(0, 3_000),
    });
  } else if (dice < 75) driven.execute(id, { type: 'done', body: new Uint8Array(random.integer(200)) });
  else if (dice < 84) driven.receive({ type: 'exterminate', ...id });
  else if (dice < 88) driven.receive({ type: 'abandon', id });
  else driven.pass(random.between(0, dice < 99 ? 500 : 2 * LIFETIME_MS));
}

test('whatever comes, its bytes are counted right and kept within, and no call is executed again while copies can come', () => {
  let [executed, refused] = [0, 0];
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new Random(seed);
    const driven = new Driven(random.between(800, 4_000));
    const { cache } = driven.server;
    const executedMs = new Map<string, number>();
    for (let event = 0; event < 400; event += 1) {
      drawEvent(driven, random);
      const entries = [...cache.entries()];
      const bytes = entries.reduce((sum, entry) => sum + entry.bytes, CLIENT_BYTES * cache.clients.size);
      assert.equal(cache.bytes, bytes, `seed ${seed}, event ${event}`);
      assert.ok(bytes <= cache.bytesMax && cache.refused.size * ENTRY_BYTES <= cache.bytesMax / 8);
      for (const output of driven.outputs.splice(0)) {
        if (output.type !== 'execute' || output.method === 'read' || output.id.sequence % 6 === 0) continue;
        const earlierMs = executedMs.get(keyOf(output.id)) ?? Number.NEGATIVE_INFINITY;
        assert.ok(driven.nowMs - earlierMs > LIFETIME_MS, `seed ${seed}, event ${event}: ${keyOf(output.id)}`);
        executedMs.set(keyOf(output.id), driven.nowMs);
      }
    }
    executed += executedMs.size;
    refused += driven.replies.filter(([type]) => type === 'overloaded').length;
  }
  assert.ok(executed > 400 && refused > 40, `${executed} executed, ${refused} refused`);
});
