import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../src/store/server/served.fixture.ts';
import { execute } from '../support/command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithout, tool } from '../support/tools.ts';
import { until } from '../support/until.ts';

/** etcd declares these as gauges, against Prometheus's convention for names. */
const GAUGES_NAMED_TOTAL = [
  'etcd_debugging_mvcc_keys_total',
  'etcd_debugging_mvcc_watcher_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
];
const SAMPLE_SUFFIXES = { counter: [''], gauge: [''], histogram: ['_bucket', '_sum', '_count'] };

test('the metrics of a member with a disk, shards, a queue and a cron', async (t) => {
  await using served = await serveMember({ directory: temporaryDirectory(t) });
  await enableSharding([served], ['m']);
  await using store = connect(served.address, LONG_TIMEOUT);
  await store.queue('mail').add('hello');
  await using _cron = await store.cron('report', '0 0 1 1 *', async () => {});
  const wanted = [
    'coterie_disk_stall_seconds ',
    'coterie_groups ',
    'coterie_queue_jobs{',
    'coterie_cron_overdue_seconds{',
  ];
  const text = await until(
    async () => {
      const scraped = await (await fetch(`http://${served.address}/metrics`)).text();
      return wanted.every((start) => scraped.includes(`\n${start}`)) ? scraped : undefined;
    },
    () => `one of these is missing: ${wanted}`,
  );

  await t.test('each metric has the samples that its declared type requires', () => {
    for (const family of text.split(/^# HELP .*\n/m).slice(1)) {
      const [, name, type] = /^# TYPE (\S+) (\S+)\n/.exec(family);
      const sampled = new Set(family.match(/^\w+/gm));
      const expected = sampled.size === 0 ? [] : SAMPLE_SUFFIXES[type].map((suffix) => name + suffix);
      assert.deepEqual([...sampled], expected, `${name} is declared as a ${type}`);
      assert.equal(type === 'counter', name.endsWith('_total') && !GAUGES_NAMED_TOTAL.includes(name), name);
    }
  });

  await t.test(
    "the metrics pass promtool's check, except for names inherited from etcd",
    { skip: skipWithout('promtool') },
    async () => {
      const { stderr } = await execute(tool('promtool'), ['check', 'metrics'], { input: text });
      assert.deepEqual(
        stderr.trimEnd().split('\n'),
        GAUGES_NAMED_TOTAL.map((name) => `${name} non-counter metrics should not have "_total" suffix`),
      );
    },
  );
});
