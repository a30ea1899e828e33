import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../support/command.ts';
import { skipWithoutClients } from '../support/tools.ts';

const skip = skipWithoutClients();

test("each store call's span is a child of its caller's span, even for concurrent calls", { skip }, async () => {
  const { stdout, stderr } = await execute(process.execPath, [join(import.meta.dirname, 'opentelemetry.js')]);
  assert.equal(stderr, '');
  assert.deepEqual(stdout.trim().split('\n').sort(), [
    'audit > coterie get: CLIENT ERROR coterie get futureRevision',
    'buy > coterie get: CLIENT UNSET coterie get',
    'buy > coterie put: CLIENT UNSET coterie put',
    'coterie transact > coterie txn: CLIENT UNSET coterie txn',
    'coterie transact > coterie txn: CLIENT UNSET coterie txn',
    'count > coterie transact: INTERNAL UNSET coterie transact',
  ]);
});

test('background work adds no spans to a finished trace, and handlers have spans of their own', { skip }, async () => {
  const program = join(import.meta.dirname, 'opentelemetry-background.js');
  const { stdout, stderr } = await execute(process.execPath, [program]);
  assert.equal(stderr, '');
  assert.deepEqual(
    new Set(stdout.trim().split('\n')),
    new Set([
      'root > later',
      'add jobs > coterie txn',
      'add jobs > process jobs',
      'process jobs > coterie get',
      'root > cron tick',
      'cron tick > run',
      'run > coterie delete',
    ]),
  );
});
