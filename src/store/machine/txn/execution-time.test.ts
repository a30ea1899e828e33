import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../exports/kernel.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { compare, op } from '../../client/kv/operations.ts';
import { guarded } from '../../client/kv/transact/commit-if.ts';
import { StoreMachine } from '../machine.ts';

const estimate = (command: Uint8Array) => new StoreMachine(new MemoryStorage()).estimateExecutionMs(command);

test('the estimated execution time depends on the number of nested compares and operations, not on size', () => {
  const keys = Array.from({ length: 5_000 }, (_, at) => `k${at}`);
  const compares = keys.map((key) => compare.version(key).equals(0));
  const puts = keys.map((key) => op.put(key, ''));
  const large = estimate(StoreRequest.encode(op.txn({ success: guarded(compares, puts) })));
  assert.ok(large > 2_000 && large < 2_200, `${large}`);
  assert.ok(estimate(StoreRequest.encode(op.txn({ failure: puts }))) > 1_000);
  assert.ok(estimate(StoreRequest.encode(op.put('k', new Uint8Array(2 ** 20)))) < 1);
});

test('the estimated execution time of a malformed command is zero', () => {
  assert.equal(estimate(Uint8Array.of(0x22, 0x7f, 1)), 0);
});
