import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import type { Destination } from './destination.ts';

const { signal } = new AbortController();

/**
 * Shared tests for every `Destination`. Each call of `openNew` creates an empty destination, and returns a function
 * that opens it any number of times.
 */
export function destinationSuite(openNew: () => () => Destination): void {
  test('an object is created once, and keeps its first contents', async () => {
    const open = openNew();
    const body = randomBytes(300_000);
    assert.equal(await open().create('a/b/c', body, signal), true);
    assert.equal(await open().create('a/b/c', Buffer.from('second'), signal), false);
    assert(body.equals(await open().read('a/b/c', signal)));
  });

  test('creating an object again with the same bytes succeeds, so that retries are idempotent', async () => {
    const open = openNew();
    assert.equal(await open().create('a', Buffer.of(1), signal), true);
    assert.equal(await open().create('a', Buffer.of(1), signal), true);
  });

  test('exactly one of several concurrent writers creates an object', async () => {
    const open = openNew();
    const writers = Array.from({ length: 6 }, open);
    for (let round = 0; round < 4; round++) {
      const path = `folder-${round}/object`;
      const created = await Promise.all(writers.map((writer, id) => writer.create(path, Buffer.of(id), signal)));
      assert.equal(created.filter(Boolean).length, 1);
      assert.deepEqual([...(await open().read(path, signal))], [created.indexOf(true)]);
    }
  });

  test('a new destination has no objects', async () => {
    const destination = openNew()();
    assert.deepEqual(await destination.list('', signal), []);
    assert.deepEqual(await destination.list('a/b', signal), []);
    assert.equal(await destination.read('a/b', signal), null);
    await destination.remove('a/b', signal);
  });

  test('a listing has the objects and folders directly in a folder', async () => {
    const destination = openNew()();
    for (const path of ['a/1', 'a/2', 'a/b/3', 'ab/4', 'top']) await destination.create(path, Buffer.of(1), signal);
    assert.deepEqual((await destination.list('', signal)).sort(), ['a', 'ab', 'top']);
    assert.deepEqual((await destination.list('a', signal)).sort(), ['1', '2', 'b']);
  });

  test('a removed object is not listed, and its name can be used again', async () => {
    const destination = openNew()();
    for (const path of ['a/b/1', 'a/b/2', 'c/1']) await destination.create(path, Buffer.of(1), signal);
    await destination.remove('a/b/1', signal);
    assert.deepEqual(await destination.list('a/b', signal), ['2']);
    await destination.remove('a/b/2', signal);
    assert.deepEqual(await destination.list('a/b', signal), []);
    assert.equal(await destination.create('a/b/1', Buffer.of(2), signal), true);
  });

  test('a request rejects with the reason of its aborted signal', async () => {
    const destination = openNew()();
    const controller = new AbortController();
    const reading = destination.read('a', controller.signal);
    controller.abort(new Error('enough'));
    await assert.rejects(reading, /enough/);
    await assert.rejects(destination.create('a', Buffer.of(1), controller.signal), /enough/);
    assert.equal(await destination.read('a', signal), null);
  });
}
