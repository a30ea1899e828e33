import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, op } from '../../../exports/coterie.ts';
import { realEnvironment } from '../real-environment.ts';
import { LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { CRONS } from './cron-metrics.ts';
import { Sampler } from './sampler.ts';

test('a metrics collection reads a bounded number of crons', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  for (let first = 0; first < 1_100; first += 100) {
    const body = (at: number) => op.put(`cron/c${first + at}/body/@daily UTC`, JSON.stringify(new Date(0)));
    await store.commit({ success: Array.from({ length: 100 }, (_, at) => body(at)) });
  }
  const sample = await new Sampler(CRONS, {
    hasLeader: false,
    isSharded: false,
    catchUp: assert.fail,
    environment: { ...realEnvironment, setTimer: () => () => {} },
    call: (request) => served.member.call(request, LONG_TIMEOUT),
  }).sample();
  assert.deepEqual([sample.crons.length, sample.isComplete], [1_000, false]);
});
