import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { callMessage, systemOf } from '../../../test/request-reply/system.ts';
import { explore, processModel } from '../../exports/check.ts';
import { type Address, address } from '../../exports/kernel.ts';
import { type Call, type ClientMessage, type ClientTimer, type Outcome, RequestClient } from './client.ts';
import { type Execute, RequestServer } from './server.ts';

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** It has one register and one counter, in memory. */
class RegisterServer extends RequestServer {
  register = 'none';
  counter = 0;

  protected override execute({ id, method, body }: Execute): void {
    const result = { type: 'done', body: new TextEncoder().encode(this.perform(method, textOf(body))) } as const;
    this.onExecuted({ type: 'executed', id, result });
  }

  private perform(method: string, value: string): string {
    const before = this.register;
    if (method === 'get') return before;
    if (method === 'increment') {
      this.counter = Math.min(4, this.counter + 1); // however often, the states are finite
      return String(this.counter);
    }
    this.register = method === 'put' ? value : 'none';
    return method === 'put' ? 'ok' : before === 'none' ? 'no key' : 'removed';
  }
}

/** Calls one thing after the other, as a program does. */
class SequentialClient extends RequestClient {
  next: Call[] = [];

  override onMessage(from: Address, message: ClientMessage): void {
    if (message.type === 'call' && this.pending.size > 0) this.next.push(message);
    else super.onMessage(from, message);
    this.goOn();
  }

  override onTimer(timer: ClientTimer): void {
    super.onTimer(timer);
    this.goOn();
  }

  private goOn(): void {
    const [call] = this.next;
    if (call === undefined || this.pending.size > 0) return;
    this.next.shift();
    super.onMessage(this.self, call);
  }
}

/** Every list of answers that one client can get who waits for each; its timeouts apart. */
function answers(asked: readonly string[], idempotent: readonly string[]): string[] {
  const found = new Set<string>();
  const rules = ['put', 'get', 'remove', 'increment'].map((name) => {
    return [name, { idempotent: idempotent.includes(name), replyBytesMax: 20 }] as const;
  });
  const model = processModel<readonly string[]>({
    nodes: systemOf({
      tries: 3,
      server: RegisterServer,
      client: SequentialClient,
      serverOptions: { methods: Object.fromEntries(rules) },
    }),
    inputs: asked.map((one, index) => {
      const [method = '', argument = ''] = one.split(' ');
      const body = new TextEncoder().encode(argument);
      return { to: address('c'), message: { ...callMessage('c', index + 1, 'atMostOnce', method), body } };
    }),
    inputOrder: 'listed',
    network: 'set',
    history: {
      start: [],
      next: (told, seen) => {
        if (seen.type !== 'output') return told;
        const outcome = seen.output as Outcome;
        const isDone = outcome.type === 'answered' && outcome.result.type === 'done';
        return [...told, isDone ? textOf(outcome.result.body) : 'timeout'];
      },
    },
    invariants: {
      collected: ({ history }) => {
        if (history.length === asked.length && !history.includes('timeout')) found.add(history.join(', '));
        return null;
      },
    },
  });
  assert.equal(explore(model, { limits: { states: 200_000 } }).verdict, 'holds');
  return [...found].sort();
}

describe('a method that skips the cache, with one client that waits for each answer', () => {
  test('put: an old one that comes late undoes a new one that is answered', () => {
    const asked = ['put 1', 'put 2', 'get'];
    assert.deepEqual(answers(asked, ['get']), ['ok, ok, 2']);
    assert.deepEqual(answers(asked, ['get', 'put']), ['ok, ok, 1', 'ok, ok, 2']);
  });

  test('remove: a retry finds what the first copy left, and a late one removes what was put after it', () => {
    const asked = ['put 1', 'remove', 'put 2', 'get'];
    assert.deepEqual(answers(asked, ['get']), ['ok, removed, ok, 2']);
    assert.deepEqual(answers(asked, ['get', 'remove']), [
      'ok, no key, ok, 2',
      'ok, no key, ok, none',
      'ok, removed, ok, 2',
      'ok, removed, ok, none',
    ]);
  });

  test('increment is not idempotent, and must not be declared so', () => {
    assert.deepEqual(answers(['increment', 'increment'], []), ['1, 2']);
    assert.ok(answers(['increment', 'increment'], ['increment']).includes('2, 3'));
  });

  test('get: nothing that its caller could notice', () => {
    const asked = ['put 1', 'get', 'put 2', 'get'];
    assert.deepEqual(answers(asked, ['get']), answers(asked, []));
  });
});
