import assert from 'node:assert/strict';
import { readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { address, type Boot, Process, replayTrace } from '../../../exports/kernel.ts';
import { protocolOf } from '../../../lab/scenarios/index.ts';
import { FlightRecorder } from '../../../runtimes/host/recording/flight-recorder.ts';
import { recordingFiles } from '../../../runtimes/host/recording/recording-ring.ts';
import { replayRecording } from './recorded-run.ts';

const BYTES_MAX = 32_768;

class Keeper extends Process<{ type: 'keep' | 'ignore'; text: string }> {
  text = '';

  override onMessage(_from, { type, text }): void {
    if (type === 'keep') this.text = text;
    this.output(this.text.length);
  }
}

const protocol = protocolOf({ nodes: { a: (_: Boot) => new Keeper() }, spec: {} }, 'keeper');

/** One run of a recorded node, on the test's mock clock. */
function start(t, directory: string) {
  const resident = { name: '', address: address('a'), process: new Keeper(), birth: null };
  const events: string[] = [];
  const begin = () => recorder.begin(Date.now(), [resident]);
  const options = { directory, bytesMax: BYTES_MAX, subject: 'keeper', onFull: begin };
  const recorder = new FlightRecorder('a', options, (_, fields) => events.push(fields.event));
  const wait = (ms: number) => {
    for (let passed = 0; passed < ms; passed += 5) t.mock.timers.tick(5);
  };
  const send = (type: string, bytes: number) => {
    const event = { type: 'message', from: address('b'), message: { type, text: 'x'.repeat(bytes) } };
    recorder.step(resident, event, { self: resident.address, now: Date.now(), choose: () => 0 });
    wait(10);
  };
  t.after(() => recorder.close());
  begin();
  return { begin, events, send, wait, close: () => recorder.close() };
}

async function setUp(t) {
  const directory = temporaryDirectory(t);
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const replay = async () => {
    const run = await replayRecording(directory, { from: 1 }, async () => protocol);
    assert.deepEqual([run.divergence, run.listed], [null, null]);
    assert.equal(replayTrace(run.trace, protocol.nodes).type, 'same');
    return { ...run, kinds: run.trace.steps.map((step) => `${step.type ?? 'step'} ${step.at}`) };
  };
  return { directory, replay, node: start(t, directory) };
}

test('recording resumes after a step that exceeds its size limit, and the gap is not shown as a crash', async (t) => {
  const { node, replay } = await setUp(t);
  node.send('keep', 1);
  node.begin();
  node.send('keep', 2);
  node.send('ignore', BYTES_MAX);
  node.wait(200);
  node.send('keep', 3);
  const { kinds, gaps, events } = await replay();
  assert.deepEqual(kinds, ['boot 0', 'step 0', 'step 10', 'note 10', 'boot 125', 'step 230']);
  assert.deepEqual(gaps, [{ step: 4, fromMs: 10, toMs: 125, reason: 'sizeLimit' }]);
  assert.match(events[1].what, /^gap of 115 ms in the recording: it reached its size limit/);
  assert.deepEqual(node.events, ['recordingFull', 'recordingResumed']);
});

test('a state larger than the size limit pauses recording until it shrinks, and deletes no file', async (t) => {
  const { directory, node, replay } = await setUp(t);
  node.send('keep', 1);
  node.send('keep', BYTES_MAX);
  node.wait(5_000);
  assert.deepEqual((await replay()).gaps, [{ step: 3, fromMs: 0, toMs: null, reason: 'sizeLimit' }]);
  assert.equal(recordingFiles(directory).length, 2);
  node.send('keep', 1);
  node.wait(5_000);
  node.send('keep', 2);
  assert.match((await replay()).kinds.join(), /^boot 0,step 0,note 0,boot \d+,step 10030$/);
  assert.deepEqual(node.events, ['recordingFull', 'recordingResumed']);
});

test('a recording resumes after a file could not be written', async (t) => {
  const { directory, node, replay } = await setUp(t);
  node.send('keep', 1);
  await writeFile(join(directory, '00000002.recording'), '');
  node.begin();
  node.wait(200);
  assert.deepEqual((await replay()).gaps, [{ step: 3, fromMs: 0, toMs: 110, reason: 'writeFailed' }]);
  assert.deepEqual(node.events, ['recordingFailed', 'recordingResumed']);
});

test('a crash gets the time of the last recorded step before it', async (t) => {
  const { directory, node, replay } = await setUp(t);
  node.wait(20);
  node.send('keep', 1);
  node.close();
  node.wait(1_000);
  start(t, directory);
  const { kinds, gaps } = await replay();
  assert.deepEqual([kinds, gaps], [['boot 0', 'step 20', 'crash 20', 'boot 1030'], []]);
});

test('a node that stops while its recording is paused is replayed as a gap followed by a crash', async (t) => {
  const { directory, node, replay } = await setUp(t);
  node.send('ignore', BYTES_MAX);
  node.close();
  node.wait(1_000);
  start(t, directory);
  assert.deepEqual((await replay()).kinds, ['boot 0', 'note 0', 'crash 0', 'boot 1010']);
});

for (const [flaw, damage] of Object.entries({
  deleted: (path) => rm(path),
  truncated: async (path) => truncate(path, (await stat(path)).size - 1),
  corrupted: async (path) => writeFile(path, Buffer.concat([(await readFile(path)).subarray(0, -1), Buffer.of(255)])),
})) {
  test(`a ${flaw} recording file becomes a gap, and the steps after it are replayed`, async (t) => {
    const { directory, node, replay } = await setUp(t);
    for (const bytes of [1, 2]) {
      node.send('keep', bytes);
      node.begin();
    }
    node.send('ignore', 1);
    await damage(recordingFiles(directory)[1]);
    assert.deepEqual((await replay()).gaps, [{ step: 3, fromMs: 0, toMs: 20, reason: 'damaged' }]);
  });
}
