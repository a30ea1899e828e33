// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../test/support/ports.ts';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { encode, Random } from '../exports/kernel.ts';
import { SCRIPT_BYTES_MAX, TEXT_BYTES_MAX } from './input/files.ts';
import { runRecorded } from './recorded-terminal.fixture.ts';

const root = temporaryDirectory();
let files = 0;

async function fileWith(content: string | Uint8Array): Promise<string> {
  const file = join(root, `${files++}.jsonc`);
  await writeFile(file, content);
  return file;
}

async function assertRefused(why: RegExp, ...typed: string[]): Promise<void> {
  const { code, stderr } = await runRecorded(typed);
  assert.notEqual(code, 0);
  assert.match(stderr, why);
}

function lengthField(length: number): Buffer {
  const field = Buffer.alloc(4);
  field.writeUInt32BE(length);
  return field;
}

test('a backup with a valid checksum and an impossible length is refused before anything is restored', async () => {
  const head = encode({ format: 6, revision: 1, timeMs: 0, takenAt: '2026-01-01T00:00:00.000Z' });
  const framedHead = [lengthField(head.length), head];
  for (const [parts, why] of [
    [[lengthField(2 ** 32 - 1)], /damaged.*says 4294967295 bytes, and at most 0 can follow/],
    [[...framedHead, lengthField(2 ** 31), Buffer.alloc(8)], /damaged.*says 2147483648 bytes, and at most 8/],
    [framedHead, /damaged.*pages do not end/],
    [[lengthField(0)], /damaged.*cannot be decoded/],
    [[lengthField(encode(null).length), encode(null)], /damaged.*in its head, the value must be an object/],
  ] as const) {
    const body = Buffer.concat([Buffer.from('coterie backup\n'), ...parts]);
    const file = await fileWith(Buffer.concat([body, hash('sha256', body, 'buffer')]));
    await assertRefused(why, 'restore', file, '--check');
    await assertRefused(why, 'restore', file, '--data', join(root, 'restored'));
    assert.ok(!existsSync(join(root, 'restored')));
  }
});

const json = (value: string): string => `{"type":"invoke","process":0,"f":"read","value":null,"debug":${value}}`;
const edn = (value: string): string => `{:type :invoke :process 0 :f :read :value nil :debug ${value}}`;

/** Returns histories with a single event that is nested `depth` levels deep, counting the event itself. */
function nestedHistories(depth: number): string[] {
  const nest = (open: string, close: string): string => `${open.repeat(depth - 1)}1${close.repeat(depth - 1)}`;
  return [
    json(nest('[', ']')),
    json(nest('{"a":', '}')),
    edn(nest('[', ']')),
    edn(nest('{:a ', '}')),
    edn(nest('#tag ', '')),
  ];
}

test('a history may nest 1000 levels deep, and no deeper', async () => {
  for (const history of [...nestedHistories(1_000), json(`"\\"${'['.repeat(2_000)}"`), edn('constructor')]) {
    const { code, stderr } = await runRecorded(['verify', await fileWith(history), '--model', 'register']);
    assert.equal(code, 0, stderr);
  }
  for (const history of [...nestedHistories(1_001), ...nestedHistories(100_000), edn('#_ '.repeat(100_000))]) {
    await assertRefused(/line 1: .*more than 1000 levels/, 'verify', await fileWith(history), '--model', 'register');
  }
});

test('an EDN string that is left open is refused without backtracking', async () => {
  const file = await fileWith(edn(`"${'a'.repeat(1_000)}`));
  await assertRefused(/the string that starts on line 1 is not closed/, 'verify', file, '--model', 'register');
});

test('a string of millions of characters does not overflow the stack, and millions of values are refused', async () => {
  const long = `"${'a'.repeat(SCRIPT_BYTES_MAX - 100)}"`;
  await assertRefused(/"system" is missing/, 'sim', await fileWith(`{"about":${long}}`));
  await assertRefused(/line 2/, 'txn', '--file', await fileWith(`then put a ${long}\noops`));
  await assertRefused(/at most 500000 commas/, 'sim', await fileWith(`[${'1,'.repeat(600_000)}]`));
});

test('a string of millions of escapes does not overflow the stack, closed or not', async () => {
  const open = `"${'\\n'.repeat(SCRIPT_BYTES_MAX / 2 - 100)}`;
  await assertRefused(/"system" is missing/, 'sim', await fileWith(`{"about":${open}"}`));
  await assertRefused(/Unexpected end of input/, 'sim', await fileWith(`{"about":${open}`));
  await assertRefused(/line 2/, 'txn', '--file', await fileWith(`then put a ${open}"\noops`));
  await assertRefused(
    /line 1 .{1,200} is not a valid JSON string/,
    'txn',
    '--file',
    await fileWith(`then put a ${open}`),
  );
});

test('a deeply nested trace or job value is refused', async () => {
  const deep = `${'['.repeat(50_000)}${']'.repeat(50_000)}`;
  await assertRefused(/more than 1000 levels/, 'replay', await fileWith(`{"format":${deep}}`));
  await assertRefused(/more than 1000 levels/, 'queue', 'add', 'mail', deep);
});

test('a file past its size limit is refused, and so is an endless one', async () => {
  const file = await fileWith('');
  await truncate(file, TEXT_BYTES_MAX + 1);
  await assertRefused(new RegExp(`limit of ${TEXT_BYTES_MAX} bytes`), 'verify', file, '--model', 'register');
  await assertRefused(new RegExp(`limit of ${TEXT_BYTES_MAX} bytes`), 'replay', file);
  for (const command of [['sim'], ['ask'], ['txn', '--file'], ['status', '--config']]) {
    await assertRefused(new RegExp(`limit of ${SCRIPT_BYTES_MAX} bytes`), ...command, file);
  }
  await assertRefused(new RegExp(`limit of ${SCRIPT_BYTES_MAX} bytes`), 'txn', '--file', '/dev/zero');
  await assertRefused(
    /limit of 67108864 bytes/,
    'status',
    '--ca',
    '/dev/zero',
    '--endpoints',
    `127.0.0.1:${(await freePorts(1))[0]}`,
  );
});

test('a scenario of the store that is too large is refused with the limit', async () => {
  const crash = { type: 'crash', atMs: 0, forMs: 1, nodes: ['a'] };
  for (const [fields, why] of [
    [{ workload: { clients: [1, 1e9] } }, /workload.clients: .* to 100000/],
    [{ workload: { accounts: 1e9 } }, /workload.accounts: .* to 100000/],
    [{ workload: { valueBytes: 1e9 } }, /workload.valueBytes: .* to 67108864/],
    [{ shards: { clients: 1e9 } }, /shards.clients: .* to 100000/],
    [
      { shards: { settings: { partitions: [2, 1e9] } } },
      /shards.settings: partitions must be .* to 4096 \(got 1000000000\)/,
    ],
    [{ shards: { settings: { replicas: 0 } } }, /shards.settings: replicas must be .* from 1 to 9 \(got 0\)/],
    [{ shards: { settings: { reportMs: 0 } } }, /shards.settings: reportMs must be .* from 10 .*\(got 0\)/],
    [{ shards: { settings: { coreVoters: [3, 4] } } }, /shards.settings: .*must be 3 or 5 \(got 4\)/],
    [{ nodes: Array.from({ length: 1_001 }, (_, index) => `n${index}`) }, /1001 nodes, and the limit is 1000/],
    [{ workload: { clients: 10_000, thinkMs: 1 } }, /operations for each seed, and the limit is 5000000/],
    [{ durationMs: 1e12 }, /simulated time, and the limit is 604800000/],
    [{ faults: [{ ...crash, forMs: 1e12 }] }, /simulated time, and the limit is 604800000/],
    [{ durationMs: 1e7, faults: [{ ...crash, everyMs: 1 }] }, /faults for each seed, and the limit is 1000000/],
    [{ timing: { electionMs: 0 } }, /timing.electionMs: expected a number of at least 0.001/],
    [{ limits: { pageBytesMax: 0 } }, /limits.pageBytesMax: expected a number of at least 0.001/],
  ] as const) {
    await assertRefused(why, 'sim', await fileWith(JSON.stringify({ system: 'store', nodes: 3, ...fields })));
  }
});

test('a year of a cluster that is too large is refused with the limit', async () => {
  const year = await readFile(new URL('../../scenarios/year-of-a-cluster.jsonc', import.meta.url), 'utf8');
  for (const [from, to, why] of [
    ['"machines": 2000', '"machines": 1e9', /machines: expected a whole number from 1 to \d+/],
    ['"racks": 40', '"racks": 1e9', /racks: expected a whole number from 1 to \d+/],
    ['"count": 3000', '"count": 1e9', /faults, and the limit is 1000000/],
    ['"minutes": 30,', '"minutes": 1e9,', /faults, and the limit is 1000000/],
  ] as const) {
    await assertRefused(why, 'sim', await fileWith(year.replace(from, to)));
  }
  const dense = await fileWith(year.replace('"machines": 2000', '"machines": 10'));
  await assertRefused(/200000 groups, and the limit is 4096/, 'sim', dense, '--machines', '10000');
});

test("a protocol's workload cannot generate more random timestamps than fit in memory", () => {
  assert.throws(() => new Random(1).times(1, 1e12), /at most 10000000 times/);
});
