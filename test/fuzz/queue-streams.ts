/** Registered workers send a dispatcher extreme, repeated and invented values, while a correct worker shares it. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../src/exports/coterie.ts';
import { decode, encode, type Random } from '../../src/exports/kernel.ts';
import type { Completion, ToWorker } from '../../src/store/api/calls/queue-messages.ts';
import { COMPLETION, HELLO, MAIL, PONG } from '../../src/store/api/calls/queue-wire.fixture.ts';
import { decodeToWorker, encodeHello, encodeToDispatcher } from '../../src/store/api/calls/queue-wire.ts';
import { createMemberServer } from '../../src/store/server/etcd.ts';
import { startMember } from '../../src/store/server/member/start-member.ts';
import { listen } from '../../src/store/server/transport/listener.ts';
import { RawClient } from '../../src/store/server/transport/native/raw-client.fixture.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { distort } from './mutate.ts';

const WORKERS = 8;
const MESSAGES = 6;

export async function fuzzQueueStreams(random: Random, saw: (outcome: string) => void): Promise<void> {
  const member = await startMember({ name: 'a', directory: null, cluster: null, onFailed: assert.ifError });
  const server = createMemberServer(member);
  const listener = await listen(server, { host: '127.0.0.1', port: 0 }, undefined);
  const store = connect(listener.address, { timeoutMs: PATIENCE_MS });
  try {
    const queue = store.queue('mail');
    const errors: unknown[] = [];
    const lease = await store.lease(600);
    queue.work(() => setTimeout(2, 'done'), { onError: (error) => errors.push(error) });
    for (let count = 0; count < WORKERS; count += 1) {
      await queue.addMany([{ value: 1 }, { value: 2, group: 'g' }, { value: 3 }, { value: 4 }]);
      const name = `w${count}`;
      const { revision } = await store.put(`${MAIL.prefix}workers/${name}`, '', { lease });
      await converse(random, new RawClient(server.accept), { name, revision }, saw);
    }
    assert.equal(await queue.result(await queue.add(5)), 'done');
    assert.deepEqual(errors, [], 'the correct worker sees no errors');
  } finally {
    await store.close();
    await listener.close();
    await member.close();
  }
}

async function converse(
  random: Random,
  client: RawClient,
  worker: { readonly name: string; readonly revision: number },
  saw: (outcome: string) => void,
): Promise<void> {
  const damage = (bytes: Uint8Array): Uint8Array =>
    random.chance(0.2) ? encode(distort(random, decode(bytes))) : bytes;
  const heard = () =>
    client.messages.flatMap((message) =>
      message[0] === 'toWorker' ? [decodeToWorker(message[2], ([, text]) => new Error(text)) as ToWorker] : [],
    );
  const running = random.chance(0.3) ? [{ id: COMPLETION.id, aloneMs: random.integer(3) }] : [];
  await client.sendMessages(['openQueue', 1, damage(encodeHello(MAIL, { ...HELLO, ...worker, running }))]);
  for (let count = 0; count < MESSAGES; count += 1) {
    await setTimeout(random.integer(5));
    const claims = heard().flatMap((message) =>
      message.type === 'step' ? message.jobs.map(({ id }) => ({ id, token: message.token })) : [],
    );
    const draw = (): Completion => ({
      ...COMPLETION,
      ...(claims.length > 0 && random.chance(0.9) && random.pick(claims)),
      ...(random.chance(0.2) && { group: random.pick(['g', '']), isNewer: random.chance(0.5) }),
    });
    const completions = Array.from({ length: claims.length === 0 ? 0 : random.integer(3) }, draw);
    const freed = random.chance(0.2) ? [draw().id] : [];
    const message = { ...PONG, completions, freed, isClosing: random.chance(0.1) };
    await client.sendMessages(['toDispatcher', 1, damage(encodeToDispatcher(message))]);
  }
  for (const { type } of heard()) saw(type);
  saw(client.socket.destroyed ? 'disconnected' : 'connected');
  client.socket.destroy();
}
