// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryProject, texts } from '../programs.fixture.ts';
import { assertReplays, verdictsWith } from './points.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({ faultPoints: { wrongClocks: true }, faultKinds: [], members: 0, trace });

/** Two instances write one after the other, and the write with the higher stamp wins. */
function lastWriteWins(stamp, gapMs = 100) {
  return async ({ run }) => {
    const writes = [];
    for (const name of ['one', 'two']) {
      await run(name, async () => writes.push({ name, stamp: stamp(writes) }));
      await sleep(gapMs);
    }
    assert.ok(writes[1].stamp > writes[0].stamp, 'the older write wins');
  };
}

describe('a wrong clock', () => {
  it('a wrong clock exposes writes ordered by timestamp, is named in the report, and can be replayed', async (t) => {
    const test = lastWriteWins(() => Date.now(), 9_000);
    const report = await verdictOf(t, {}, test);
    assert.match(report, /the older write wins\nfaults:\n {2}the wall clock of one is 9900 ms ahead\n/);
    assert.match(report, /only: "clock of one 9900 ms ahead"/);
    await assertReplays(report, (faultPoints) => verdictOf(t, { faultPoints }, test));
  });

  it('ordering by a counter, or tolerating ten seconds of skew, survives a wrong clock', async (t) => {
    for (const test of [lastWriteWins((writes) => writes.length), lastWriteWins(() => Date.now(), 10_000)])
      assert.match(await verdictOf(t, {}, test), /^simulate: survived a wrong clock at all 8 points;/);
  });

  it('allFaults does not include wrong clocks', async (t) => {
    const verdict = await verdictOf(
      t,
      { faultPoints: { allFaults: true } },
      lastWriteWins(() => Date.now()),
    );
    assert.match(verdict, /^simulate: .*not tried: .*wrong clocks \(add wrongClocks: true\)/);
  });

  it("a wrong clock affects all of its machine's time readings, also after a restart, but no durations and not the test's clock", async (t) => {
    const path =
      file(`import { open } from 'coterie'; import crypto from 'node:crypto'; import { createServer } from 'node:http'; import vm from 'node:vm';
      const store = await open(':memory:');
      const format = new Intl.DateTimeFormat('en', { dateStyle: 'long', timeStyle: 'long' });
      createServer((_, response) => response.end(JSON.stringify([
        Date.now(), new Date().getTime(), Date.parse(Date()), Date.parse(format.format().replace(' at', '')),
        performance.timeOrigin + performance.now(), performance.toJSON().timeOrigin + performance.now(),
        new File([], '').lastModified, vm.runInNewContext('Date.now()'), store.clock.date().getTime(),
        globalThis.Temporal?.Now.instant().epochMilliseconds ?? Date.now(),
        crypto.randomUUIDv7 ? parseInt(crypto.randomUUIDv7().replace('-', '').slice(0, 12), 16) : Date.now(),
      ]))).listen(80);
      setTimeout(() => console.log(Math.round(performance.now() / 1_000)), 1_000);`);
    const offsets = [];
    const readOffset = async () => {
      const response = await fetch('http://app/', { headers: { connection: 'close' } });
      const readings = [...(await response.json()), Date.parse(response.headers.get('date'))];
      // Some readings have whole seconds only.
      for (const reading of readings) assert.ok(Math.abs(reading - readings[0]) < 1_000, String(readings));
      offsets.push(Math.round((readings[0] - Date.now()) / 100) * 100 + 0);
    };
    const setup = ({ start }) => start('app', path, { port: 80 }).then(readOffset);
    const verdict = await verdictOf(t, { setup }, async (cluster) => {
      const { simulation, healed } = cluster;
      await sleep(2_000);
      simulation.crash('app');
      simulation.restart('app');
      await healed();
      await readOffset();
      assert.deepEqual(texts(cluster, 'app'), ['1', '1']);
      assert.ok(Math.abs(Date.now() - Date.UTC(2026, 0, 1) - simulation.nowMs) < 1);
    });
    assert.match(verdict, /^simulate: survived a wrong clock at all 4 points/);
    assert.deepEqual(
      offsets,
      [0, 9_900, -9_900, 900, -900].flatMap((offsetMs) => [offsetMs, offsetMs]),
    );
  });
});
