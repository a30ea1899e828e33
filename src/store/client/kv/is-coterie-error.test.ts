import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as coterie from '../../../exports/coterie.ts';

const { AnswerGoneError, isCoterieError, JobError, RefusedError } = coterie;

it('isCoterieError accepts every exported error class', () => {
  for (const [name, value] of Object.entries(coterie)) {
    if ('prototype' in value && value.prototype instanceof Error) assert.ok(isCoterieError(value.prototype), name);
  }
});

it('isCoterieError narrows to the class that has the code', () => {
  const errors: unknown[] = [
    new AnswerGoneError(7, 'why'),
    new JobError('jobFailed', 'id', ''),
    new RefusedError('noSpace', ''),
  ];
  const seen = errors.map((error) => {
    if (!isCoterieError(error, 'answerGone', 'jobFailed')) return isCoterieError(error) && error.code;
    return error.code === 'answerGone' ? error.revision : error.jobId;
  });
  assert.deepEqual(seen, [7, 'id', 'noSpace']);
});

it('isCoterieError accepts the errors of another copy of the package', async () => {
  const copy: typeof import('./errors.ts') = await import(new URL('./errors.ts?copy', import.meta.url).href);
  assert.notEqual(copy.ClosedError, coterie.ClosedError);
  assert.ok(isCoterieError(new copy.ClosedError(), 'closed'));
});

it('isCoterieError rejects other values that have the same code', () => {
  const foreign = Object.assign(new Error(), { name: 'ClosedError', code: 'closed' });
  for (const value of [foreign, { code: 'closed' }, 'closed', null, undefined])
    assert.equal(isCoterieError(value, 'closed'), false);
});
