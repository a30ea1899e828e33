import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../../exports/coterie.ts';

test('a job status keeps its times, stack and worker when copied or serialized as JSON', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('mail', { attempts: 1 });
  const id = await queue.add('hello');
  await using _worker = queue.work(() => Promise.reject(new Error('no route')), { onError: () => {} });
  await assert.rejects(queue.result(id), { code: 'jobFailed' });

  const job = await queue.get(id);
  const { stack, addedAt, startedAt, finishedAt, host, ...rest } = { ...job };
  assert.deepEqual(rest, { id, state: 'failed', value: 'hello', attempts: 1, error: 'no route', pid: process.pid });
  assert.match(stack, /^Error: no route\n +at /);
  assert.ok(addedAt <= startedAt && startedAt <= finishedAt, `${[addedAt, startedAt, finishedAt]}`);
  assert.notEqual(host ?? '', '');
  assert.deepEqual(structuredClone(job), job);
  assert.deepEqual(Object.keys(JSON.parse(JSON.stringify(job))), Object.keys(job));
});
