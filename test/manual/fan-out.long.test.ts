import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../src/exports/coterie.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../src/store/server/served.fixture.ts';
import { Subprocess } from '../support/subprocess.ts';
import { eventually } from '../support/until.ts';
import { checkDeliveries, churn, startFanOut, subscribe } from './fan-out.ts';

const SUBSCRIBERS = 1_000;
const EVENTS = ['first', 'second', 'third'];

for (const kind of ['one group', 'shards']) {
  test(`the guide's fan-out survives a killed and a stalled process, with changing subscribers, on ${kind}`, async () => {
    await using served = await serveMember();
    if (kind === 'shards') await enableSharding([served], ['d', 'r']);
    await using store = connect(served.address, LONG_TIMEOUT);
    const lasting = await subscribe(store, SUBSCRIBERS);
    const { publish, fanOut, fanningOut } = await startFanOut(store);
    await fanningOut.close();
    const ids = [];
    for (const event of EVENTS) ids.push(await publish(event));

    const added = async () => (await store.queue('deliveries').counts()).waiting;
    const startWorker = async (name: string) => {
      const before = await added();
      const worker = new Subprocess(name).fork(join(import.meta.dirname, 'fan-out-worker.ts'), [served.address]);
      await worker.during(eventually(async () => (await added()) > before, `a batch of the ${name} worker`));
      return worker;
    };
    let isDone = false;
    const churning = (async () => {
      for (let step = 0; !isDone; step += 1) await Promise.all([churn(store, SUBSCRIBERS, step), setTimeout(50)]);
    })();
    try {
      await (await startWorker('killed')).kill();
      await using stalled = await startWorker('stalled');
      await stalled.pause();
      await using last = await startWorker('last');
      await fanOut.result(ids[0]);
      stalled.resume();
      await fanOut.result(ids.at(-1));
      assert.ok(stalled.isRunning && last.isRunning, stalled.complaints + last.complaints);
      await checkDeliveries(store, lasting, EVENTS);
    } finally {
      isDone = true;
      await churning;
    }
  });
}
