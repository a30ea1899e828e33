import assert from 'node:assert/strict';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadRecording } from '../../../src/cli/input/recording.ts';
import { importModule } from '../../../src/cli/modules/import-module.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { openTrace } from '../../../src/studio/open.ts';
import { coterie } from '../../support/command.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { until } from '../../support/until.ts';

const BYTES_MAX = 4 * 2 ** 20;
const SECRET = 'nobody else may read this';

test('recordings of members killed under load are complete, respect the size limit, and replay even without values', async (t) => {
  const cluster = await TestCluster.start(3, ['--record', '--record-bytes', '4MiB']);
  t.after(() => cluster.close());
  await using store = connect(cluster.endpoints);
  await store.put('door', SECRET);
  await using load = new Load(cluster.endpoints);
  await load.progress(200);
  const first = await cluster.leader();
  await first.kill();
  await load.progress(50);
  await first.start();
  await load.progress(50);
  await (await cluster.leader()).kill();
  await load.stop();
  await cluster.killAll();

  for (const { name, directory } of cluster.nodes) {
    const recording = join(directory, 'recording');
    const sizes = await Promise.all((await readdir(recording)).map((file) => stat(join(recording, file))));
    const bytes = sizes.reduce((sum, { size }) => sum + size, 0);
    assert.ok(bytes > 0 && bytes <= BYTES_MAX, `${name} has recorded ${bytes} bytes`);
    const { code, stdout, stderr } = await coterie(['replay', directory, '--json']);
    const { steps, result } = JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '{}');
    assert.deepEqual([code, stderr, result], [0, '', { type: 'same', steps }], `${name} repeats`);
    assert.ok(steps > 200);
  }

  const { directory } = first;
  const save = async (...more: readonly string[]): Promise<string> => {
    const file = join(directory, `${more.length}.trace`);
    const saved = await coterie(['replay', directory, '--from', '1', '--save', file, '--json', ...more]);
    const replayed = await coterie(['replay', file, '--to', '1']);
    assert.deepEqual([saved.code, replayed.code], [0, 0], replayed.stdout + saved.stderr);
    return readFile(file, 'utf8');
  };
  const hexadecimal = Buffer.from(SECRET).toString('hex');
  assert.ok((await save()).includes(hexadecimal));
  const shown = await save('--without-values');
  assert.ok(!shown.includes(SECRET) && !shown.includes(hexadecimal));
});

test('a recording resumes after a read that exceeds its limit, and replay and the studio show the gap', async (t) => {
  const cluster = await TestCluster.start(1, ['--record', '--record-bytes', '4MiB']);
  t.after(() => cluster.close());
  const [node] = cluster.nodes;
  await using store = connect(cluster.endpoints);
  for (let index = 0; index < 12; index += 1) await store.put(`large/${index}`, 'x'.repeat(500_000));
  await node.stop();
  await node.start();
  const body = JSON.stringify({ key: btoa('large/'), range_end: btoa('large0') });
  const readUntilPaused = async () => {
    await (await fetch(`http://${node.client}/v3/kv/range`, { method: 'POST', body })).arrayBuffer();
    return /is paused/.exec(node.complaints) ?? undefined;
  };
  await until(readUntilPaused, () => node.complaints);
  await node.complaint(/has resumed/);
  await store.put('after', 'the gap');
  await node.stop();

  const { stdout } = await coterie(['replay', node.directory]);
  assert.match(stdout, /gap of \d+ ms in the recording.*\n.* is running.*replay matches.*The recording is incomplete/s);
  const json = await coterie(['replay', node.directory, '--json']);
  const { gaps, result } = JSON.parse(json.stdout.trimEnd().split('\n').at(-1));
  assert.deepEqual([result.type, gaps.at(-1).reason], ['same', 'sizeLimit']);
  const { trace } = await loadRecording(join(node.directory, 'recording'), { from: 1 });
  const run = await openTrace(trace, { module: importModule, text: (name) => readFile(name, 'utf8') });
  assert.equal(run.whyNotExecuted, null);
  assert.match(run.titleOf(gaps.at(-1).step), /gap of \d+ ms/);
});
