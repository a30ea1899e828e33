import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { promisify } from 'node:util';
import { BENCHMARKS } from '../../bench/benchmarks.ts';
import { requireTotals } from '../../bench/checkout/shop.ts';
import { whyNoCgroups } from '../../bench/cold/cgroups.ts';
import { regressionsIn } from '../../bench/cost/report.ts';
import { fillCompileCache } from '../../scripts/test/compile-cache.ts';
import { ROOT } from '../support/paths.ts';
import { IS_WIDE, sample } from '../support/seeds.ts';
import { skipWithout } from '../support/tools.ts';

/** The column or row that shows that a peer was measured. */
const PEER_OUTPUT = {
  etcd: /etcd \||idle etcd server: \d/,
  'redis-server': /\| BullMQ \|/,
  postgres: /\| PostgreSQL \d/,
};
/** The cell of an embedded store in a row that needs several clients. */
const NOT_APPLICABLE = /(?<= on \d+ clients, [^|]+\|) - \|/g;

function bench({ signal }, ...words) {
  return promisify(execFile)(process.execPath, ['bench/all.ts', ...words], { cwd: ROOT, signal });
}

/** Returns the cells of all Markdown tables, without their titles and the rows' labels. */
function rowsOf(output) {
  const rows = (output.match(/(^\|.*\n)+/gm) ?? []).flatMap((table) => table.trim().split('\n').slice(2));
  return rows.map((row) => row.split(/ *\| */).slice(2, -1));
}

function skipOf(name, peer) {
  if (process.platform !== 'linux') return 'needs Linux';
  if (name === 'cold') return whyNoCgroups(tmpdir()) ?? false;
  return peer !== undefined && skipWithout(peer);
}

// This file runs as nodes that are killed before they write the cache.
if (IS_WIDE) before(() => fillCompileCache([join(ROOT, 'bench/groups.ts')]));

for (const [name, { peer }] of sample(BENCHMARKS, ([each]) => each === 'sqlite' || each === 'scale')) {
  test(`the benchmark "${name}" prints figures`, { skip: skipOf(name, peer) }, async (t) => {
    const { stdout } = await bench(t, name, '--quick');
    assert.doesNotMatch(stdout, /NaN|Infinity|∞|undefined|FAILED/);
    const rows = rowsOf(stdout.replaceAll(NOT_APPLICABLE, ''));
    // A single figure may be 0, and a ratio missing, because Linux counts CPU time in ticks.
    assert.match(rows.map(([first]) => first).join(), /[1-9]/, `nothing was measured:\n${stdout}`);
    for (const cell of rows.flatMap((row) => row.slice(0, peer === undefined ? 1 : 2)))
      assert.match(cell, /\d/, `a figure is missing:\n${stdout}`);
    if (peer !== undefined) assert.match(stdout, PEER_OUTPUT[peer]);
  });
}

test('a checkout fails unless stock, orders and payments add up', () => {
  const totals = { sold: 5, orders: 5, paid: 5 };
  requireTotals(totals, 5);
  for (const name of Object.keys(totals))
    assert.throws(() => requireTotals({ ...totals, [name]: 4 }, 5), /5 checkouts must add up/);
});

test('a cost that has grown by a tenth is reported, and one noisy sample is not', () => {
  const row = (title, ratios) => ({
    title,
    cpuUs: ratios.map((ratio) => [10, 10 * ratio]),
    calls: [],
    allocatedKb: [],
  });
  const rows = [row('Get', [1.1, 0.8, 1.12]), row('Put', [1.01, 1.6, 0.98]), row('Job', [0.5, 0.5, 0.5])];
  assert.deepEqual(regressionsIn(rows), ['REGRESSION: Get: CPU +10.0%']);
});

test('the help lists each benchmark with its question', async (t) => {
  const { stdout } = await bench(t, '--help');
  for (const [name, { question }] of BENCHMARKS)
    assert.ok(stdout.replace(/ +/g, ' ').includes(`${name} ${question}`), name);
});

test('a wrong name or flag is a usage error', async (t) => {
  await assert.rejects(bench(t, 'etdc'), {
    code: 2,
    stderr: /^unknown benchmark "etdc"; expected one of:\s+checkout /,
  });
  await assert.rejects(bench(t, 'check', '--fast'), { code: 2, stderr: /'--fast'\s+usage: npm run bench -- check/ });
});

test('the benchmark "cold" says what it needs if it cannot limit a process', async (t) => {
  const inMemory = process.platform === 'linux' ? '/dev/shm' : tmpdir();
  await assert.rejects(bench(t, 'cold', '--data', inMemory), { code: 2, stderr: /^this benchmark needs / });
});

test('the docs name every benchmark, and no other', () => {
  const pages = globSync(['README.md', 'docs/**/*.md'], { cwd: ROOT }).map((page) => readFileSync(join(ROOT, page)));
  assert.deepEqual(new Set(pages.join().match(/(?<=npm run bench -- )[a-z][\w-]*/g)), new Set(BENCHMARKS.keys()));
});
