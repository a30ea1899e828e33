import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../exports/kernel.ts';
import { NO_VOTE } from '../txn/decision.ts';
import { batchLength, batchReply, decodeBatch, encodeBatch, readBatchReply } from './command-batch.ts';

const routed = {
  requestId: { client: 'c', sequence: 5, acknowledged: 4 },
  age: 6.5,
  authRevision: 7,
  body: Uint8Array.of(8),
};
const vote = { number: 9, compacted: -1, compares: [true, null], counts: [3], missingLeases: [2n], refusal: 'noSpace' };
const participants = [
  { group: 2, epoch: 1, from: '', to: 'm', partition: null },
  { group: 3, epoch: 4, from: '', to: 'z', partition: { index: 1, count: 8 } },
];
const attempt = { id: 'a 1', startRevision: 10, participantCount: 3, participants };
const COMMANDS = [
  { type: 'write', ...routed, epoch: 2, rejection: null },
  { type: 'write', ...routed, epoch: 2, rejection: 'permissionDenied', deleteKeysMax: 11 },
  { type: 'prepare', ...routed, attempt, leaseReferences: [], conditions: [] },
  { type: 'commit', id: 'a 1', votes: [NO_VOTE, vote, NO_VOTE], deleteKeysMax: 12 },
  { type: 'drop', id: 'a 1', startRevision: 10 },
  { type: 'drop', id: 'a 1', startRevision: 10, keepMs: 13 },
];
const RESULTS = [
  { type: 'executed', outcome: [5, 1], response: null },
  { type: 'executed', outcome: [6, 1], response: { type: 'put', revision: 6, previous: null } },
  { type: 'prepared', vote },
  { type: 'done', number: 7 },
  { type: 'waiting', number: 8, behind: 'c 5' },
];
const GOLDEN =
  '0067726206c9410081630504c60000000000001a4007c8010802c1c00081630504c60000000000001a4007c8010802907065726d697373696f6e44656e6965640b0181630504c60000000000001a4007c80108836120310a0302020180816dc1030480817a08010283612031c109c500876e6f537061636502c3c1010301cd0102c10c03836120310ac003836120310a0d';
const HEAD_BYTES = 5;

test('a command batch encodes to the golden bytes of format 7, and round-trips', () => {
  const bytes = encodeBatch(COMMANDS);
  assert.equal(Buffer.from(bytes).toString('hex'), GOLDEN);
  assert.equal(batchLength(bytes), COMMANDS.length);
  assert.deepEqual(decodeBatch(bytes), COMMANDS);
});

test('a batch with a missing, extra or mistyped field, or with another length, is malformed', () => {
  const bytes = encodeBatch(COMMANDS);
  const fields = decode(bytes.subarray(HEAD_BYTES));
  const read = (changed) => decodeBatch(Buffer.concat([bytes.subarray(0, HEAD_BYTES), encode(changed)]));
  for (const index of fields.keys()) {
    assert.equal(read(fields.slice(0, index)), null);
    assert.equal(read(fields.with(index, {})), null);
  }
  for (const changed of [[...fields, 0], null, 7]) assert.equal(read(changed), null);
  for (const length of [0, 5, 7]) assert.equal(decodeBatch(bytes.with(HEAD_BYTES - 1, length)), null);
  assert.equal(decodeBatch(bytes.subarray(0, -1)), null);
});

test('a batch reply round-trips, and a malformed reply is rejected', () => {
  const reply = batchReply(RESULTS, (index) => RESULTS[index].response);
  assert.deepEqual(readBatchReply(decode(encode(reply)), RESULTS.length), RESULTS);
  for (const index of reply.keys()) assert.equal(readBatchReply(reply.with(index, {}), RESULTS.length), null);
  assert.equal(readBatchReply(reply, RESULTS.length - 1), null);
  assert.equal(readBatchReply({ type: 'skipped' }, 1), null);
});

test('a reply leaves out the responses beyond its size limit', () => {
  const previous = {
    key: Uint8Array.of(1),
    value: new Uint8Array(1 << 20),
    createRevision: 1,
    modRevision: 1,
    version: 1,
    lease: 0n,
  };
  const results = Array.from({ length: 4 }, () => RESULTS[0]);
  const reply = batchReply(results, () => ({ type: 'put', revision: 5, previous }));
  assert.deepEqual(
    readBatchReply(reply, 4).map(({ response }) => response !== null),
    [true, true, false, false],
  );
});
