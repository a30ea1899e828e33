import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorFailure, refusalFailure } from '../../server/services/failure.ts';
import { refuse } from '../refusal.ts';
import {
  AnswerGoneError,
  NoLeaderError,
  notExecuted,
  OverloadedError,
  ShardUnavailableError,
  UnknownOutcomeError,
} from './errors.ts';
import { fromTrailers, toTrailers } from './outcome-trailers.ts';
import { failureFromText } from './status-texts.ts';

function received(outcome, details) {
  const trailers = new Map(toTrailers(outcome));
  const trailer = (name) =>
    name.endsWith('-bin') && trailers.has(name)
      ? Buffer.from(trailers.get(name), 'base64').toString()
      : trailers.get(name);
  return fromTrailers(trailer, details);
}

test('gRPC trailers give the same outcome as the status texts that older clients match', () => {
  const errors = [
    notExecuted('größer'),
    new OverloadedError('full'),
    new NoLeaderError(),
    new UnknownOutcomeError('late'),
    new AnswerGoneError(7, 'compacted'),
  ];
  const failures = [...errors.map((error) => errorFailure(error, true)), refusalFailure(refuse('leaseNotFound'))];
  for (const { code, details, outcome } of failures)
    assert.equal(received(outcome, details)?.type, failureFromText(code, details).type);
});

test("etcd's clients get etcd's exact texts, and the trailers keep the explanation", () => {
  const blocker = { group: 3, shard: null, isBehindLock: false, isRestoring: false };
  for (const [error, code, details, type, why] of [
    [new NoLeaderError(), 14, 'etcdserver: no leader', 'notExecuted', /no leader was reached in time/],
    [new ShardUnavailableError(blocker), 14, 'etcdserver: no leader', 'notExecuted', /group 3 has no reachable leader/],
    [new UnknownOutcomeError('late'), 14, 'etcdserver: request timed out', 'unknown', /^late$/],
    [new OverloadedError('full'), 8, 'etcdserver: too many requests', 'notExecuted', /full; retry with backoff/],
  ] as const) {
    const failure = errorFailure(error, true);
    const outcome = received(failure.outcome, failure.details);
    assert.deepEqual([failure.code, failure.details, outcome.type], [code, details, type]);
    assert.match(outcome.why, why);
  }
});

test('a gRPC status text contains "not executed" only once', () => {
  assert.equal(errorFailure(notExecuted('busy'), true).details, 'coterie: not executed, try again: busy');
});

test('an unknown outcome stays unknown regardless of its status text', () => {
  const { details, outcome } = errorFailure(new UnknownOutcomeError('an earlier copy was not executed'), true);
  assert.equal(received(outcome, details)?.type, 'unknown');
});
