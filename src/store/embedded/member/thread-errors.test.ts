import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MESSAGES } from '../../api/refusal.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import { deserializeError, serializeError } from './thread-errors.ts';

test("a dispatcher's refusal keeps its class, code and message across threads", () => {
  const error = new RefusedError('noSpace', MESSAGES.noSpace);
  assert.deepEqual(deserializeError(structuredClone(serializeError(error))), error);
});
