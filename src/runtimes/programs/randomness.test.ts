// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { globSync } from 'node:fs';
import os from 'node:os';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { getHeapSpaceStatistics } from 'node:v8';
import { createContext, runInContext } from 'node:vm';
import { simulated } from './platform.fixture.ts';

async function draw(): Promise<unknown[]> {
  const key = await crypto.subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, true, ['sign']);
  return [
    ...[Math.random(), crypto.randomInt(2 ** 40), await promisify<number, number>(crypto.randomInt)(2 ** 40)],
    ...[crypto.randomUUID(), globalThis.crypto.randomUUID()],
    ...[crypto.randomBytes(9), await promisify(crypto.randomBytes)(9), crypto.pseudoRandomBytes(9)],
    ...[crypto.randomFillSync(new Uint32Array(4)), await promisify(crypto.randomFill)(Buffer.alloc(9))],
    ...[crypto.getRandomValues(new Uint8Array(9)), globalThis.crypto.getRandomValues(new BigInt64Array(2))],
    ...[
      crypto.generateKeySync('aes', { length: 128 }).export(),
      Buffer.from(await crypto.subtle.exportKey('raw', key)),
    ],
  ];
}

describe('randomness in a simulated program', () => {
  it('depends only on the seed', async () => {
    const [first, again, other] = [await simulated(draw), await simulated(draw), await simulated(draw, 2)];
    assert.deepEqual(again, first);
    for (const [index, value] of first.entries()) assert.notDeepEqual(other[index], value);
  });

  it('is unaffected by Node lazily loading a built-in module', async () => {
    const afterGlob = async (): Promise<unknown[]> => [globSync('no-such-{file,folder}'), Math.random()];
    assert.deepEqual(await simulated(afterGlob), await simulated(afterGlob));
  });

  it('is also simulated inside a vm context, as is time', async () => {
    const context = createContext();
    const read = (): string => runInContext('[Math.random(), Date.now(), +new Date()].join()', context);
    const first = await simulated(async () => read());
    assert.equal(await simulated(async () => read()), first);
    assert.match(first, /,1767225600000,1767225600000$/);
    assert.notEqual(read(), read());
    assert.deepEqual(Object.keys(context), []);
    assert.equal(runInContext('new Date().constructor === Date', context), true);
  });

  it("respects ranges and formats, and throws Node's errors", async () => {
    await simulated(async () => {
      const [before, filled, after] = crypto.randomFillSync(new Uint32Array(3), 1, 1);
      assert.ok(before === 0 && filled !== 0 && after === 0);
      assert.equal(crypto.randomInt(-5, -4), -5);
      assert.match(crypto.randomUUID(), /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
      assert.throws(() => crypto.randomBytes(-1), { code: 'ERR_OUT_OF_RANGE' });
      assert.throws(() => crypto.randomInt(3, 3, () => {}), { code: 'ERR_OUT_OF_RANGE' });
    });
  });

  it('memory, CPU and load statistics are identical in every run', async () => {
    const measure = async (): Promise<unknown[]> => [
      ...[process.memoryUsage(), process.memoryUsage.rss(), process.cpuUsage(), os.freemem(), os.loadavg(), os.cpus()],
      ...[performance.eventLoopUtilization(), monitorEventLoopDelay().mean, getHeapSpaceStatistics()],
    ];
    assert.deepEqual(await simulated(measure), await simulated(measure));
  });
});
