import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Address, address, step } from '../../kernel/index.ts';
import { type Message, type Order, Replica, type Request } from './pbft.ts';

interface Sent {
  readonly from: string;
  readonly to: Address;
  readonly message: Message;
}

/** Honest replicas, and the messages in flight between them. */
class Network {
  readonly replicas: Map<string, Replica>;
  readonly inFlight: Sent[] = [];

  constructor(names = 'abcd') {
    const addresses = [...names].map((name) => address(name));
    this.replicas = new Map([...names].map((name) => [name, new Replica(addresses)]));
  }

  replica(name: string): Replica {
    return this.replicas.get(name) ?? assert.fail(`there is no replica ${name}`);
  }

  /** Returns the messages that the replica sends in response. */
  receive(to: string, from: string, message: Message): Message[] {
    return this.#step(to, { type: 'message', from: address(from), message: structuredClone(message) });
  }

  fire(name: string, timer: 'again' | 'impatient'): Message[] {
    return this.#step(name, { type: 'timer', timer });
  }

  deliver(isWanted: (sent: Sent) => boolean): void {
    for (let at = this.inFlight.findIndex(isWanted); at >= 0; at = this.inFlight.findIndex(isWanted)) {
      for (const { from, to, message } of this.inFlight.splice(at, 1)) this.receive(to, from, message);
    }
  }

  /** Lists the distinct requests that were executed at sequence number 1. */
  executedFirst(): string[] {
    return [...new Set([...this.replicas.values()].flatMap(({ executed }) => executed.slice(0, 1)))];
  }

  #step(name: string, event: Parameters<typeof step>[1]): Message[] {
    const effects = step(this.replica(name), event, { self: address(name), now: 0, choose: () => 0 });
    const sent = effects.flatMap((effect) =>
      effect.type === 'send' ? [{ from: name, to: effect.to, message: effect.message as Message }] : [],
    );
    this.inFlight.push(...sent.filter(({ to }) => this.replicas.has(to)));
    return sent.map(({ message }) => message);
  }
}

const X: Request = { client: address('ann'), number: 1, text: 'x' };
const Y: Request = { client: address('bob'), number: 1, text: 'y' };

function viewChange(view: number, from: string, prepared: readonly Order[] = []): Message & { type: 'view-change' } {
  return { type: 'view-change', view, from: address(from), prepared };
}

function newView(view: number, prepared: readonly Order[] = []): Message {
  return { type: 'new-view', view, changes: [...'abc'].map((from) => viewChange(view, from, prepared)) };
}

function viewOf({ message }: Sent): number | null {
  return 'view' in message ? message.view : null;
}

test('replicas agree although prepares of the old view arrive after the view change began', () => {
  const network = new Network();
  network.receive('b', 'bob', { type: 'request', request: Y });
  network.receive('a', 'ann', { type: 'request', request: X });
  network.deliver(({ message }) => message.type === 'pre-prepare');
  for (const name of 'bcd') network.fire(name, 'impatient');
  network.deliver((sent) => sent.message.type === 'prepare' && viewOf(sent) === 0);
  network.deliver((sent) => sent.to === 'a' && sent.message.type === 'commit');
  network.deliver((sent) => sent.to !== 'a' && viewOf(sent) === 1);
  assert.deepEqual(network.executedFirst(), ['bob 1 y']);
});

test('a replica that has left a view neither retransmits, prepares nor commits in it', () => {
  const network = new Network();
  const order = { view: 0, place: 1, request: X };
  network.receive('d', 'a', { type: 'pre-prepare', ...order });
  network.fire('d', 'impatient');
  assert.deepEqual(new Set(network.fire('d', 'again').map(({ type }) => type)), new Set(['view-change']));
  for (const type of ['prepare', 'commit'] as const) {
    for (const from of 'abc') assert.deepEqual(network.receive('d', from, { type, ...order }), []);
  }
  assert.equal(network.replica('d').prepared.size, 0);
});

test('votes that arrive before their view begins count once it has begun', () => {
  const network = new Network();
  const order = { view: 1, place: 1, request: X };
  for (const type of ['prepare', 'commit'] as const) {
    for (const from of 'abc') assert.deepEqual(network.receive('d', from, { type, ...order }), []);
  }
  network.receive('d', 'b', newView(1, [{ ...order, view: 0 }]));
  assert.deepEqual(network.executedFirst(), ['ann 1 x']);
});

test('a primary begins its view with one set of view-change messages only', () => {
  const network = new Network();
  const changes = [viewChange(1, 'a'), viewChange(1, 'c'), viewChange(1, 'd'), viewChange(2, 'a'), viewChange(1, 'b')];
  const sent = changes.flatMap((change) => network.receive('b', change.from, change));
  assert.equal(sent.filter(({ type }) => type === 'new-view').length, 4);
});

test('view-change messages for another view do not justify a new view', () => {
  const network = new Network();
  network.receive('d', 'c', { type: 'new-view', view: 2, changes: [...'abc'].map((from) => viewChange(1, from)) });
  assert.equal(network.replica('d').view, 0);
});

test('a request that two views gave different sequence numbers is executed once', () => {
  const network = new Network();
  const prepared = [
    { view: 0, place: 1, request: X },
    { view: 1, place: 2, request: X },
  ];
  for (const name of 'abcd') network.receive(name, 'c', newView(2, prepared));
  network.deliver(() => true);
  assert.deepEqual(network.replica('d').executed, ['ann 1 x', 'nobody 0 nothing']);
});

test('half of six replicas are no quorum', () => {
  const network = new Network('abcdef');
  network.receive('a', 'ann', { type: 'request', request: X });
  network.deliver(({ to }) => 'abc'.includes(to));
  assert.deepEqual(network.executedFirst(), []);
  network.deliver(({ to }) => 'abcd'.includes(to));
  assert.deepEqual(network.executedFirst(), ['ann 1 x']);
});

test('a replica that alone suspects the primary waits for the others in the next view', () => {
  const network = new Network();
  network.receive('d', 'ann', { type: 'request', request: X });
  for (let count = 0; count < 3; count += 1) {
    network.fire('d', 'impatient');
    network.deliver(() => true);
  }
  assert.equal(network.replica('d').view, 1);
});

test('crashes are not tolerated: a replica that forgets its vote lets a lying primary prepare two requests', () => {
  const network = new Network();
  const prepare = (request: Request, names: string): void => {
    for (const name of names) {
      for (const type of ['pre-prepare', 'prepare'] as const)
        network.receive(name, 'a', { type, view: 0, place: 1, request });
    }
    network.deliver(({ from, to }) => names.includes(from) && names.includes(to));
  };
  prepare(X, 'bc');
  network.replicas.set('c', new Replica(network.replica('c').replicas));
  prepare(Y, 'cd');
  const prepared = [...'bd'].map((name) => network.replica(name).prepared.get(1)?.request);
  assert.deepEqual(prepared, [X, Y]);
});
