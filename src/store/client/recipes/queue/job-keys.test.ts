import assert from 'node:assert/strict';
import { test } from 'node:test';
import { preferredWorker } from '../../../api/queue-keys.ts';
import { JobKeys } from './job-keys.ts';

const keys = new JobKeys('q/');
const read = (json) => keys.read({ keyText: 'q/failed/1/id', modRevision: 2, json: () => JSON.parse(json) });

test('a job state key is read and written as the JSON that 0.2 stores', () => {
  for (const json of ['{"attempts":0}', '{"attempts":2,"named":true,"error":"failed"}']) {
    const { value } = keys.put('failed', '1', 'id', read(json).progress);
    assert.equal(Buffer.from(value).toString(), json);
  }
});

test('a malformed job state key is an error that names the key and the field', () => {
  for (const [json, field] of [
    ['{}', 'attempts'],
    ['{"attempts":"1"}', 'attempts'],
    ['{"attempts":1,"tries":1}', 'tries'],
  ])
    assert.throws(() => read(json), { code: 'badStoredFormat', field, message: /job state key "q\/failed\/1\/id"/ });
});

test('a job has the same preferred worker as in 0.2', () => {
  for (const id of ['a', 'order/7', 'é😀x', 'z'.repeat(100)]) {
    let hash = 0;
    for (const character of id) hash = (31 * hash + character.codePointAt(0)) >>> 0;
    for (const workers of [2, 7, 1_000]) assert.equal(preferredWorker(id, workers), hash % workers);
  }
});
