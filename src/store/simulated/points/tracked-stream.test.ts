// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryProject, texts } from '../programs.fixture.ts';
import { verdictsWith } from './points.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({ faultsUntilMs: 5_000, trace });
/** A write times out after 5 seconds on an instance, and after 7 on a client. */
const AFTER_TIMEOUT = / [79]\d{3}\.\d ms +to store: ask for jobs of "queue\/q\/"/;

/**
 * Writes a worker program, which starts its worker on line 4. The test adds the job later, so that only the stream has
 * calls.
 */
function worker(opening) {
  return file(`import { connect, open } from 'coterie';
    const store = await ${opening};
    const onError = (error) => console.log(error.code);
    const worker = store.queue('q').work(() => console.log('ran'), { ttlSeconds: 20, onError });
    worker.on('completed', () => console.log('completed'));`);
}

for (const [name, members, opening] of [
  ['a member', 1, 'connect(process.env.ENDPOINTS)'],
  ['its own instance', 0, "open('data', { name: 'app', cluster: { app: 'app:2380' } })"],
]) {
  const path = worker(opening);
  const adder = file(`import { connect } from 'coterie';
    const store = connect(process.env.ENDPOINTS || 'app:2380');
    await store.queue('q').add('', { id: 'a' });
    await store.close();`);

  /** @param check  gets the worker's output */
  const working = (check) => async (cluster) => {
    const env = { ENDPOINTS: members > 0 ? cluster.endpoints : '' };
    await cluster.start('app', path, { env });
    await sleep(2_000);
    await (await cluster.start('adder', adder, { env })).exited;
    await cluster.healed();
    await sleep(60_000);
    check(texts(cluster, 'app').join());
  };
  /** Returns the report of a run with one fault, which ends with the worker's output. The claim is call 3. */
  const reportOf = (t, only) => {
    let runs = 0;
    const failAfterListing = (output) => assert.ok(runs++ === 0, output);
    return verdictOf(t, { members, faultPoints: { only } }, working(failAfterListing));
  };

  describe(`a worker whose dispatcher is on ${name}`, () => {
    const [claim, complete] = ['claim', 'complete'].map((verb) => `${verb} job of "queue/q/": "a" to the store`);
    for (const [only, fault, output, consequence] of [
      ['crash after call 3', `crashed just after ${claim}`, 'ran,completed', /from store: claim job .*\n.* crashed\n/],
      ['lost reply to call 3', `lost the reply to ${claim}`, 'ran,completed', AFTER_TIMEOUT],
      ['crash before call 4', `crashed just before ${complete}`, 'ran,ran,completed', /stdout: ran\n.* crashed\n/],
      ['crash after call 4', `crashed just after ${complete}`, 'ran', /to store: complete job .* → ok\n.* crashed\n/],
      ['lost reply to call 4', `lost the reply to ${complete}`, 'ran,completed', AFTER_TIMEOUT],
      ['lost call 4', `lost the call ${complete}`, 'ran,completed', /to store: txn \[put "queue\/q\/_receipts\//],
      [
        'late call 4',
        `its call arrived now: ${complete}`,
        'ran,completed',
        / [79]\d{3}\.\d ms +to store: complete .* → ok/,
      ],
      [
        'pause before call 4',
        `paused just before ${complete}`,
        'ran,unknownOutcome,ran,completed',
        / 47\d{3}\.\d ms +to store: complete/,
      ],
      ['pause after call 4', `paused just after ${complete}`, 'ran,completed', / 47\d{3}\.\d ms +stdout: completed/],
    ]) {
      it(`a worker's stream has the fault point "${only}", reported with the line that started the worker`, async (t) => {
        const report = await reportOf(t, `${only} of app`);
        assert.ok(report.includes(`: ${output}\nfaults:`), report);
        assert.match(report, new RegExp(`${RegExp.escape(fault)} \\(\\S+\\.mjs:4:`));
        assert.match(report, consequence);
      });
    }

    it('a worker\'s job claim has no "crash before", "pause before", "lost" or "late" fault point', async (t) => {
      for (const fault of ['crash before', 'pause before', 'lost', 'late'])
        assert.match(await reportOf(t, `${fault} call 3 of app`), /this run has no fault point/);
    });
  });
}
