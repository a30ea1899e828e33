/** Clients with real sessions use their numbers again for other requests, make outcomes up, and damage every layer. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import * as fc from 'fast-check';
import { encode, type Random } from '../../src/exports/kernel.ts';
import { frameOf } from '../../src/runtimes/host/net/frame.ts';
import { StoreRequest, StoreResponse } from '../../src/store/api/command_pb.ts';
import { nativeService } from '../../src/store/api/native_pb.ts';
import { EVERYTHING, increment, put, range, remove, txn } from '../../src/store/machine/requests.ts';
import { someRequest } from '../../src/store/machine/some-request.fixture.ts';
import { createMemberServer } from '../../src/store/server/etcd.ts';
import { startMember } from '../../src/store/server/member/start-member.ts';
import { DATA, END_STREAM, frame } from '../../src/store/server/transport/grpc/http2/frames.ts';
import {
  begin,
  callHeaders,
  GREETING,
  message,
  RawCaller,
} from '../../src/store/server/transport/grpc/http2/raw-caller.fixture.ts';
import type { ConnectionServer } from '../../src/store/server/transport/listener.ts';
import { RawClient } from '../../src/store/server/transport/native/raw-client.fixture.ts';
import { outcomesOf } from './grpc.ts';
import { COUNTS, cut, distort, mutate } from './mutate.ts';

const CLIENTS = 12;
const FRAMES = 8;
const TELLS = 30;
/** No true answer about so small a store takes as many turns of the event loop. */
const TURNS_MAX = 1_000;
const KEY = Buffer.from('a');
const REQUESTS = someRequest();
/** An increment's outcome has numbers that its caller chooses, and the answer to this transaction reads the most from one. */
const READS_ITS_WRITES = [remove(KEY, { previous: true }), range(KEY, EVERYTHING)];
const POINTED = [
  ...[-1n, 2n ** 62n + 1n, -(2n ** 62n), 2n ** 32n - 1n].map((by) => increment(Buffer.from('n'), by)),
  txn([], READS_ITS_WRITES, READS_ITS_WRITES),
];

export async function fuzzNative(random: Random, saw: (outcome: string) => void): Promise<void> {
  const member = await startMember({ name: 'a', directory: null, cluster: null, onFailed: assert.ifError });
  const listener = createMemberServer(member);
  const drawn = await fc.sample(REQUESTS, { seed: random.integer(2 ** 31), numRuns: 40 });
  const request = (): StoreRequest => random.pick(random.chance(0.3) ? POINTED : drawn);
  try {
    await member.call(put(KEY, KEY));
    const bystander = new RawClient(listener.accept);
    const session = await bystander.open();
    for (let count = 0; count < CLIENTS; count += 1)
      await converse(random, new RawClient(listener.accept), request, saw);
    for (const outcome of await makeUpOutcomes(random, listener, request)) saw(`tell, ${outcome}`);
    await bystander.sendMessages(['execute', session, 1, 0, StoreRequest.encode(put(KEY, KEY))]);
    assert.equal(kindOf((await bystander.first('reply'))[3]), 'put', 'who keeps the rules is served');
  } finally {
    await listener.close();
    await member.close();
  }
}

async function converse(
  random: Random,
  client: RawClient,
  request: () => StoreRequest,
  saw: (outcome: string) => void,
): Promise<void> {
  const session = await client.open();
  const rate = random.pick([0, 0.01, 0.1]);
  const damage = (bytes: Uint8Array): Buffer => (random.chance(rate) ? mutate(random, bytes) : Buffer.from(bytes));
  const draw = (): unknown => {
    const body = damage(StoreRequest.encode(request()));
    const execute = ['execute', session, 2 + random.integer(8), random.integer(2), body];
    const sound = random.pick([execute, execute, execute, ['read', random.pick(COUNTS), body], ['open', 'again']]);
    if (random.chance(rate / 4)) return ['logIn', distort(random, 'token')];
    return random.chance(rate) ? distort(random, sound) : sound;
  };
  for (let count = 0; count < FRAMES; count += 1) {
    const payload = damage(encode(Array.from({ length: random.integer(8) }, draw)));
    for (const piece of cut(random, damage(frameOf(payload)))) await client.send(piece);
  }
  for (const heard of client.messages)
    if (heard[0] === 'reply' || heard[0] === 'readReply') saw(`${heard[0]}, ${kindOf(heard.at(-1))}`);
  saw(client.socket.destroyed ? 'closed' : 'open');
}

function kindOf(answer: unknown): string {
  return answer instanceof Uint8Array ? StoreResponse.decode(answer).type : 'long or gone';
}

async function makeUpOutcomes(
  random: Random,
  listener: ConnectionServer,
  request: () => StoreRequest,
): Promise<string[]> {
  const { path, request: codec } = nativeService.tell;
  const caller = new RawCaller();
  listener.accept(caller.socket as Socket);
  await caller.send(GREETING);
  for (let id = 1; id < 2 * TELLS; id += 2) {
    const drawn = request();
    const isOperation =
      drawn.type === 'txn' || drawn.type === 'range' || drawn.type === 'put' || drawn.type === 'delete';
    const numbers = [random.integer(30), random.integer(3), random.integer(2), random.pick(COUNTS)];
    const sound = encode(random.chance(0.3) ? distort(random, numbers) : numbers);
    const outcome = random.chance(0.1) ? mutate(random, sound) : sound;
    const bytes = codec.encode({ operation: isOperation ? drawn : null, outcome });
    await caller.send(begin(id, callHeaders(path)), frame(DATA, END_STREAM, id, message(bytes)));
  }
  for (let turn = 0; turn < TURNS_MAX && outcomesOf(caller).length < TELLS; turn += 1) await caller.send();
  const outcomes = outcomesOf(caller);
  caller.socket.destroy();
  assert.equal(outcomes.length, TELLS, 'no outcome makes work without end');
  return outcomes;
}
