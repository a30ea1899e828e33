import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fuzz } from './fuzzers.ts';

test('whatever comes to a port ends no more than its own connection', async () => {
  const outcomes = new Map<string, number>();
  for (let seed = 1; seed <= 8; seed += 1) await fuzz(seed, outcomes);
  const seen = [...outcomes.keys()].join('\n');
  // A fuzzer that is turned away at the first byte proves nothing.
  for (const layer of [
    /grpc: frame size must be at most/,
    /grpc: malformed header block/,
    /grpc: status 3/,
    /grpc: status 0/,
    /native: closed/,
    /native: reply, txn/,
    /native: tell, status 0/,
    /queue streams: disconnected/,
    /queue streams: step/,
    /queue streams: end/,
    /members: turned away/,
    /members: answered, rejected/,
    /request-reply: malformed/,
    /request-reply: done/,
  ])
    assert.match(seen, layer);
});
