import assert from 'node:assert/strict';
import { test } from 'node:test';
import { preferredWorker } from '../../../api/queue-keys.ts';
import { JobKeys } from './job-keys.ts';

const keys = new JobKeys('q/');
const read = (valueText) => keys.read({ keyText: 'q/failed/1/id', modRevision: 2, valueText });

test('a job state key is read and written as the JSON that 0.2 stores', () => {
  for (const json of ['{"attempts":0}', '{"attempts":2,"named":true,"error":"failed"}']) {
    const { value } = keys.put('failed', '1', 'id', read(json).progress);
    assert.equal(Buffer.from(value).toString(), json);
  }
});

test('fields added after release 0.3 are stored where its JSON parser does not see them', () => {
  const progress = { attempts: 2, error: 'a,\nb', group: 'g,\n', addedMicros: 7, stalls: 1 };
  const json = Buffer.from(keys.put('failed', '1', 'id', progress).value).toString();
  assert.equal(json, '{"attempts":{"group":"g,\\n","added":7,"stalls":1},\n"attempts":2,"error":"a,\\nb"}');
  assert.deepEqual(JSON.parse(json), { attempts: 2, error: 'a,\nb' });
  assert.deepEqual(read(json).progress, progress);
});

test('a malformed job state key is an error that names the key and the field', () => {
  for (const [json, field] of [
    ['{}', 'attempts'],
    ['{"attempts":"1"}', 'attempts'],
    ['{"attempts":1,"tries":1}', 'tries'],
  ])
    assert.throws(() => read(json), { code: 'badStoredFormat', field, message: /job state key "q\/failed\/1\/id"/ });
});

test('a job id hashes to the same preferred worker as in release 0.2', () => {
  for (const id of ['a', 'order/7', 'é😀x', 'z'.repeat(100)]) {
    let hash = 0;
    for (const character of id) hash = (31 * hash + character.codePointAt(0)) >>> 0;
    for (const workers of [2, 7, 1_000]) assert.equal(preferredWorker(id, workers), hash % workers);
  }
});
