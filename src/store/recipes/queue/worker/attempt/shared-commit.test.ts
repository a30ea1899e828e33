import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { RefusedError, UnknownOutcomeError } from '../../../../client/kv/errors.ts';
import { SharedCommit } from './shared-commit.ts';

/** Feeds the events to a shared commit, and returns each event followed by its effects in brackets. */
async function play(events) {
  const [answer, revocation] = [Promise.withResolvers(), Promise.withResolvers()];
  const effects = [];
  const request = {
    sendOnce: () => answer.promise,
    releaseReceipt: () => effects.push('release'),
    revoke() {
      effects.push('revoke');
      return revocation.promise;
    },
  };
  const actions = {
    committed: () => answer.resolve({ succeeded: true }),
    failed: () => answer.resolve({ succeeded: false }),
    guardFailed: () => answer.reject(new RefusedError('futureRevision', 'refused')),
    tooLarge: () => answer.reject(new RefusedError('requestTooLarge', 'refused')),
    lost: () => answer.reject(new UnknownOutcomeError()),
    revoked: () => revocation.resolve(false),
    receiptFound: () => revocation.resolve(true),
    revocationFailed: () => revocation.reject(new Error('unknown')),
  };
  const clock = {
    after(_, call) {
      actions.timeout = call;
      return () => {};
    },
  };
  new SharedCommit(request, () => effects.push('report')).run(clock, 1).then(
    (outcome) => effects.push(outcome.cause ?? outcome),
    (error) => effects.push(error.message),
  );
  const steps = [];
  for (const event of events) {
    actions[event]();
    await setImmediate();
    steps.push(`${event} [${effects.splice(0).join(', ')}]`);
  }
  return steps;
}

const RUNS = {
  'that gets a response in time is not revoked': [
    ['committed [release, true]', 'timeout []'],
    ['failed [release, claimGone]'],
    ['guardFailed [report, release, conflict]'],
    ['tooLarge [report, release, other]'],
  ],
  'without a response is revoked once, and the revocation decides its outcome': [
    ['lost [revoke]', 'timeout []', 'revoked [release, other]'],
    ['timeout [revoke]', 'lost []', 'receiptFound [release, true]'],
    ['timeout [revoke]', 'revoked [release, other]', 'tooLarge [report]'],
    ['timeout [revoke]', 'receiptFound [release, true]', 'lost []'],
  ],
  'is settled by a late response, but keeps its receipt key while the revocation may write it': [
    ['timeout [revoke]', 'committed [true]', 'receiptFound [release]'],
    ['timeout [revoke]', 'failed [other]', 'revoked [release]'],
    ['timeout [revoke]', 'committed [true]', 'revocationFailed []'],
    ['timeout [revoke]', 'revocationFailed []', 'committed [true]'],
  ],
  'has an unknown outcome only if the responses to both it and its revocation are lost': [
    ['lost [revoke]', 'revocationFailed [unknown]'],
    ['timeout [revoke]', 'lost []', 'revocationFailed [unknown]'],
    ['timeout [revoke]', 'revocationFailed []', 'lost [unknown]'],
  ],
};

for (const [what, runs] of Object.entries(RUNS)) {
  test(`a shared transaction ${what}`, async () => {
    for (const steps of runs) assert.deepEqual(await play(steps.map((step) => step.split(' ')[0])), steps);
  });
}
