import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { formatTrace, parseTrace } from '../../../kernel/traces/trace.ts';
import { shellWord } from '../../../runtimes/host/shell/words.ts';
import { RecordedStatesRun } from '../../../studio/runs/recorded-states-run.ts';
import { briefOf } from '../../../studio/views/step-rows.ts';
import { MessageEnd } from '../../../studio/views/timeline.ts';
import type { PlannedFault, RunRecord } from '../run-record.ts';
import { type ExplainOptions, explainFailure } from './explain.ts';
import { RunBuilder } from './run.fixture.ts';
import { traceOf } from './trace.ts';

const directory = temporaryDirectory();
const tracePath = join(directory, 'new', 'run.trace');

const CHARGE = 'POST /charges HTTP/1.1\r\nContent-Length: 11\r\n\r\n{"order":7}';
const OK = 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n';
const CRASH: PlannedFault = {
  id: 'c',
  type: 'crash',
  nodes: ['shop'],
  forMs: 1,
  afterMessage: { nth: 2, from: 'shop' },
};
const FAULTS: readonly PlannedFault[] = [
  { id: 'n', type: 'unreliableNetwork', loss: 0.1, duplication: 0, fifo: true },
  ...Array.from({ length: 20 }, (_, atMs) => ({
    id: `${atMs}`,
    type: 'pause' as const,
    nodes: ['bank'],
    atMs,
    forMs: 9,
  })),
  CRASH,
];

/** A run that charges twice if the shop crashes, and fails in another way if it only has pauses. */
function charge(faults: readonly PlannedFault[] = FAULTS): RunRecord {
  const run = new RunBuilder().write('shop', CHARGE);
  if (!faults.some(({ id }) => id === CRASH.id)) return run.failed(faults.length > 0 ? 'Error: slow' : null, faults);
  return run
    .add({ type: 'fault', fault: CRASH })
    .add({ type: 'crash', machine: 'shop' })
    .write('bank', OK, [false])
    .add({ type: 'boot', machine: 'shop' })
    .add({ type: 'output', machine: 'shop', stream: 'stderr', text: 'retrying\u001b[2J' })
    .failed(`Error: order ${faults.length} was charged twice`, faults);
}

function explain(run: RunRecord, options: Partial<ExplainOptions> = {}): Promise<string[]> {
  return explainFailure(run, { rerun: async (faults) => charge(faults), shrinkRunsMax: 50, tracePath, ...options });
}

test('a failure is shrunk to the faults that cause the same error, and reported with requests and output', async () => {
  assert.deepEqual(await explain(charge()), [
    'faults that matter (1 of 22):',
    '  at 8 ms, for 1 ms: shop crashed, after shop sent POST /charges {"order":7} to bank',
    'that run fails after 1000.0 ms: Error: order 1 was charged twice',
    'shop:',
    '   6.0 ms  to bank: POST /charges {"order":7} → no response (200 OK did not arrive)',
    '   9.0 ms  crashed',
    '  11.0 ms  restarted',
    '  12.0 ms  stderr: retrying\\u001b[2J',
    'bank:',
    '   7.0 ms  from shop: POST /charges {"order":7} → 200',
    `to view: coterie studio ${shellWord(tracePath)}`,
  ]);
});

test('the report says when shrinking reaches its limit, and when no fault is needed', async () => {
  assert.match((await explain(charge(), { shrinkRunsMax: 1 })).join(), /shrinking reached its limit/);
  const always = (faults = FAULTS) => new RunBuilder().failed('Error: always', faults);
  const lines = await explain(always(), { rerun: async (faults) => always(faults) });
  assert.equal(lines[0], 'no fault is needed: the run also fails without its scheduled faults');
});

test('a nondeterministic run is reported with its first difference, and is not shrunk', async () => {
  const sending = (id: number) => new RunBuilder().write('shop', `${'x'.repeat(500)} id=${id}`).failed('Error', FAULTS);
  const rerun = async (faults?: readonly PlannedFault[]) => (faults === undefined ? sending(2) : assert.fail('shrunk'));
  const [headline, first, second] = await explain(sending(1), { rerun });
  assert.match(`${headline}`, /does not repeat/);
  assert.match(`${first}`, /first run: {2}at 6 ms shop sent to bank: …x+ id=1$/);
  assert.match(`${second}`, /second run: at 6 ms shop sent to bank: …x+ id=2$/);
  const passing = await explain(sending(1), { rerun: async () => ({ ...sending(1), failure: null }) });
  assert.equal(passing[2], '  second run: the run passed');
});

test("Node's internal stack frames in a program's output do not count as nondeterminism", async () => {
  const printing = (text: string) => new RunBuilder().add({ type: 'output', machine: 'shop', stream: 'stderr', text });
  const rerun = async () => printing('    at runNextTicks (node:internal/process/task_queues:65:5)').failed('Error');
  const lines = await explain(printing('    at node:internal/timers:541:9').failed('Error'), { rerun });
  assert.doesNotMatch(lines.join(), /does not repeat|node:internal/);
});

test('a trace that cannot be saved, or a rerun that throws, does not hide the failure', async () => {
  const lines = await explain(charge(), { tracePath: directory });
  assert.match(lines.join('\n'), /shop crashed.*the trace could not be saved: EISDIR/s);
  const rerun = () => Promise.reject(new Error('broken'));
  assert.deepEqual(await explain(charge(), { rerun }), ['the failure could not be explained: Error: broken']);
});

test('the studio shows the trace with its requests, lost messages and failure', async () => {
  await explain(charge());
  const run = new RecordedStatesRun(parseTrace(await readFile(tracePath, 'utf8')));
  const { nodes, messages, types, count } = run.timeline;
  assert.deepEqual(nodes, ['shop', 'bank']);
  assert.deepEqual(
    Array.from(messages.type, (type, row) => [types[type], messages.end[row]]),
    [
      ['POST /charges', MessageEnd.arrived],
      ['200 OK', MessageEnd.lost],
    ],
  );
  const briefs = run.branch.trace.steps.map(briefOf).map(({ what, contents }) => `${what} ${contents}`.trim());
  assert.deepEqual(briefs.slice(2, 4), [
    'sends POST /charges to bank',
    'POST /charges body: {order: 7}, headers: {"content-length": "11"}',
  ]);
  assert.match(run.moment(count).properties[0]?.reason ?? '', /charged twice/);
});

test('the studio does not show an idle machine as down', () => {
  const trace = traceOf(new RunBuilder().add({ type: 'boot', machine: 'idle' }).failed('Error', []));
  const run = new RecordedStatesRun(parseTrace(formatTrace(trace)));
  assert.equal(run.moment(run.timeline.count).nodes.find(({ node }) => node === 'idle')?.isUp, true);
});

test('the trace of a long run keeps its faults and its end', () => {
  const run = new RunBuilder().add({ type: 'fault', fault: CRASH });
  for (let line = 0; line < 2_500; line += 1) {
    run.add({ type: 'output', machine: 'bank', stream: 'stdout', text: `line ${line} ${'x'.repeat(3_000)}` });
  }
  const text = formatTrace(traceOf(run.failed('Error')));
  assert.ok(text.length < 8_100_000 && !text.includes('line 0 '));
  assert.ok(['shop crashed', 'left out', 'line 2499 '].every((part) => text.includes(part)));
});
