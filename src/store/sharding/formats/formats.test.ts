import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hex } from '../../../../test/support/values.ts';
import { address, decode, encode, MemoryStorage } from '../../../exports/kernel.ts';
import { isPeerMessage } from '../../../exports/protocols.ts';
import { encodeStored, loadStored } from '../../../kernel/data/stored.ts';
import { savedRetentionRow } from '../../backup/file/saved-retention.ts';
import { alarmsIn } from '../../machine/alarms.ts';
import { usersRowV6 } from '../../machine/auth/users.ts';
import { retentionIn, retentionRow } from '../../machine/retention-row.ts';
import { CoreMachine } from '../core/machine.ts';
import { decodeEnvelope, encodeEnvelope } from '../messages.ts';
import { GroupMachine } from '../shard/machine.ts';
import { capture } from './capture.fixture.ts';
import { decodeBatch, encodeBatch } from './command-batch.ts';
import { managerRecordV6, seedV6 } from './replica-manager.ts';
import { isReply } from './replies.ts';
import { commandV6, queryV6 } from './requests.ts';
import { STATE_ROW } from './state.ts';

const linesOf = (file) =>
  readFileSync(join(import.meta.dirname, file), 'utf8')
    .trim()
    .split('\n');
const GOLDEN = linesOf('golden-0.2.txt');

function samplesOf(kind) {
  const lines = GOLDEN.filter((line) => line.startsWith(`${kind} `));
  assert.notEqual(lines.length, 0, `no sample of ${kind}`);
  return lines.map((line) => Uint8Array.from(Buffer.from(line.slice(kind.length + 1), 'hex')));
}

function reloaded(kind, row) {
  const storage = new MemoryStorage();
  storage.set(STATE_ROW, row);
  const machine = kind === 'core' ? new CoreMachine(storage) : new GroupMachine(storage, 9, address('a', 'router'));
  while (!machine.reload());
  return machine;
}

function savedBy(machine) {
  machine.versions.storage.delete(STATE_ROW);
  while (!machine.save());
  return machine.versions.storage.get(STATE_ROW);
}

for (const kind of ['core', 'group']) {
  test(`the ${kind} state stored by version 0.2 loads completely, and is saved as the same bytes`, () => {
    for (const row of samplesOf(`${kind}:gparts`)) assert.equal(hex(savedBy(reloaded(kind, row))), hex(row));
  });
}

test('a field added to a runtime class is not stored', () => {
  const [row] = samplesOf('group:gparts');
  const machine = reloaded('group', row);
  for (const part of [machine.state, machine.splitState, machine.participant, machine.deduplication]) part.cache = 1;
  assert.equal(hex(savedBy(machine)), hex(row));
});

test('a missing, unknown or mistyped field is an error that names the row and the field', () => {
  const damages = [
    [(parts) => delete parts[1].purgeAtMs, '[1].purgeAtMs', 'must be a number, but is missing'],
    [(parts) => (parts[2].limit = 77), '[2].limit', 'must be absent, but is 77'],
    [(parts) => (parts[1].shard.epoch = '1'), '[1].shard.epoch', 'must be a whole number from 0, but is a string'],
    [(parts) => parts.pop(), '', 'must be an array of 5, but is an array of 4'],
  ];
  for (const [damage, field, problem] of damages) {
    const parts = decode(samplesOf('group:gparts')[0]);
    damage(parts);
    const message = new RegExp(`^cannot read row "gparts": .*${problem}`);
    assert.throws(() => reloaded('group', encode(parts)), { code: 'badStoredFormat', field, message });
  }
});

test('the users, alarms and replica manager records of 0.2 are read, and written as the same bytes', () => {
  for (const [kind, schema] of Object.entries({ 'core:mauth': usersRowV6, seed: seedV6, steward: managerRecordV6 })) {
    for (const bytes of samplesOf(kind))
      assert.equal(hex(encodeStored(schema, loadStored(schema, kind, decode(bytes)))), hex(bytes));
  }
  assert.deepEqual(alarmsIn({ get: () => samplesOf('core:malarms')[0] }), [7n]);
});

test('the commands and queries of 0.2 are read, and written as the same bytes', () => {
  for (const [kind, schema] of Object.entries({ order: commandV6, question: queryV6 })) {
    for (const bytes of samplesOf(kind)) {
      const content = decodeEnvelope(schema, bytes);
      assert.notEqual(content, null, hex(bytes));
      // 0.2 sent some fields that no reader uses.
      if (schema.check(decode(bytes.subarray(4)), 'refuse') === null)
        assert.equal(hex(encodeEnvelope(schema, content)), hex(bytes));
    }
  }
});

test('the replies and Paxos messages of 0.2 are accepted', () => {
  const kinds = new Set(GOLDEN.map((line) => line.split(' ')[0]).filter((kind) => kind.startsWith('reply:')));
  for (const kind of kinds) for (const bytes of samplesOf(kind)) assert(isReply(kind.slice(6), decode(bytes)), kind);
  for (const bytes of samplesOf('paxos')) assert(isPeerMessage(decode(bytes)), hex(bytes));
});

const HORIZON = { revision: 5, routerSequences: new Map([['a/router', 6]]) };
const STAMPED_ID = { client: 'c', sequence: 2, acknowledged: 1, stamp: 3 };

test("the revisions that guard against expired duplicates encode to format 12's golden bytes, and loading format 11 state clears them", () => {
  const machine = new GroupMachine(new MemoryStorage(), 9, address('a', 'router'));
  const rowOf11 = savedBy(machine);
  machine.deduplication.add(STAMPED_ID, [7], 8, 9, machine.shardingLimits);
  machine.deduplication.horizon = HORIZON;
  const row = savedBy(machine);
  assert.equal(
    hex(encode(decode(row)[3])),
    'b3086163636f756e7473cb018163b50c61636b6e6f776c65646765640105627974657348086f7574636f6d6573cb0102a107087573656441744d7309087265766973696f6e080562797465734807686f72697a6f6eb2087265766973696f6e050f726f7574657253657175656e636573cb0188612f726f7574657206',
  );
  assert.deepEqual(reloaded('group', row).deduplication, machine.deduplication);
  machine.versions.storage.set(STATE_ROW, rowOf11);
  while (!machine.reload());
  assert.equal(hex(savedBy(machine)), hex(rowOf11));
});

test('commands with the revisions that guard against expired duplicates encode to the golden bytes of format 12', () => {
  const receipts = new Map([['c', { acknowledged: 1, outcomes: new Map([[2, [7]]]), revision: 8 }]]);
  const inherited = { through: 9, compacted: -1, reprieves: [], receipts, horizon: HORIZON, leases: [] };
  const routed = { requestId: STAMPED_ID, age: 4, authRevision: 0, body: Uint8Array.of(1) };
  const write = { type: 'write', ...routed, epoch: 1, rejection: null };
  const open = { type: 'open', shard: { group: 2, epoch: 1, from: '', to: 'm', partition: null }, inherited };
  for (const [command, golden] of [
    [
      write,
      '00677270b70474797065857772697465067469636b6574b406636c69656e7481630873657175656e6365020c61636b6e6f776c656467656401057374616d700303616765040765646974696f6e0004626f6479c801010565706f6368010664656e69616cc1',
    ],
    [
      open,
      '00677270b30474797065846f70656e057368617264b50567726f7570020565706f6368010466726f6d8002746f816d09706172746974696f6ec10762657175657374b6077468726f7567680909636f6d706163746564c50009726570726965766573a0087265636569707473cb018163b30c61636b6e6f776c656467656401086f7574636f6d6573cb0102a107087265766973696f6e0807686f72697a6f6eb2087265766973696f6e050f726f7574657253657175656e636573cb0188612f726f7574657206066c6561736573a0',
    ],
  ]) {
    assert.equal(hex(encodeEnvelope(commandV6, command)), golden);
    assert.deepEqual(decodeEnvelope(commandV6, Uint8Array.from(Buffer.from(golden, 'hex'))), command);
  }
  assert.equal(hex(encodeBatch([write])), '0067726201ab0003816302010400c8010101c1c0');
  assert.deepEqual(decodeBatch(encodeBatch([write])), [write]);
});

test('the time at which key TTLs became leases is stored as convertedAtMs, and loading format 11 state clears it', () => {
  const [rowOf11] = samplesOf('core:gparts');
  const machine = reloaded('core', rowOf11);
  machine.state.convertedAtMs = 5;
  const row = savedBy(machine);
  assert.equal(decode(row)[0].convertedAtMs, 5);
  assert.deepEqual(reloaded('core', row).state, machine.state);
  machine.versions.storage.set(STATE_ROW, rowOf11);
  while (!machine.reload());
  assert.equal(hex(savedBy(machine)), hex(rowOf11));
});

test('a retention setting and its command encode to the golden bytes of format 12', () => {
  for (const [policy, golden] of [
    ['all', '83616c6c'],
    [{ revisions: 5 }, 'b1097265766973696f6e7305'],
    [{ seconds: 0.5 }, 'b1077365636f6e6473c6000000000000e03f'],
    [{ seconds: 86_400, revisionsMin: 10_000 }, 'b2077365636f6e6473c480a3050c7265766973696f6e734d696ec4904e'],
  ]) {
    const [key, row] = retentionRow(policy);
    assert.deepEqual([key, hex(row)], ['gretention', golden]);
    assert.deepEqual(savedRetentionRow(policy), ['gsavedRetention', row]);
    assert.deepEqual(retentionIn({ get: () => row }), policy);
    assert.equal(
      hex(encodeEnvelope(commandV6, { type: 'setRetention', policy })),
      `00677270b204747970658c736574526574656e74696f6e06706f6c696379${golden}`,
    );
  }
});

test('below format 12, this version stores and sends the field names that 0.10 did', async () => {
  const namesIn = (value) => {
    if (value instanceof Map || Array.isArray(value)) return [...value.values()].flatMap(namesIn);
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
    return Object.entries(value).flatMap(([name, part]) => [name, ...namesIn(part).map((inner) => `${name}.${inner}`)]);
  };
  const pathsIn = (lines) =>
    new Set(
      lines.flatMap((line) => {
        const [kind, digits] = line.split(' ');
        const bytes = Buffer.from(digits, 'hex').subarray(kind === 'order' || kind === 'question' ? 4 : 0);
        return namesIn(decode(bytes)).map((path) => `${kind} ${path}`);
      }),
    );
  const current = pathsIn(await capture(join(import.meta.dirname, '../../../..')));
  // These appear only if a replica happens to catch up, an election finds votes, or a narrowing keeps a reference.
  const isIncidental = (path) => /^(paxos (votes\.|values\.membership)|order sets\.references\.)/.test(path);
  const added = [...current.difference(pathsIn(linesOf('golden-0.10.txt')))];
  assert.deepEqual(
    added.filter((path) => !isIncidental(path)),
    [],
  );
});

test('a malformed command or reply from a peer is dropped', () => {
  const [mark] = samplesOf('order').map((bytes) => bytes.subarray(0, 4));
  for (const content of [null, 7, { type: 'hold' }, { type: 'commit', id: 'x', votes: [] }, { type: 'unknown' }])
    assert.equal(decodeEnvelope(commandV6, Buffer.concat([mark, encode(content)])), null);
  assert.equal(isReply('verdict', { type: 'prepared' }), false);
  assert.equal(isReply('report', [[1, null]]), false);
});
