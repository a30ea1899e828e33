/** The services answer a stream's backlog over many turns of the event loop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LeaseKeepAliveRequest, leaseService } from '../../api/lease_pb.ts';
import { WatchCreate, watchService } from '../../api/watch_pb.ts';
import { put } from '../../machine/requests.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { MemoryCall } from '../transport/memory-call.ts';
import { methodsOf } from './services.fixture.ts';

const BACKLOG = 3_000;
const KEY = Buffer.from('key');

/** Sends a request many times, as a client that reads all responses at once. */
function flood(t, member, method, request) {
  const sink = { needsDrain: false, responses: 0, write: () => (sink.responses += 1), end() {} };
  const call = new MemoryCall({}, new Map(), sink);
  methodsOf(t, member).dispatch(method.path, call);
  for (let count = 0; count < BACKLOG; count += 1) call.receive(method.request.encode(request));
  return sink;
}

async function assertSpread(sink) {
  for (let total = 0; total < BACKLOG; await setImmediate()) {
    assert(sink.responses < BACKLOG / 2, `${sink.responses} responses in one turn`);
    total += sink.responses;
    sink.responses = 0;
  }
}

test('queued lease renewals are answered over many event-loop turns', async (t) => {
  await assertSpread(flood(t, new FakeMember(), leaseService.leaseKeepAlive, LeaseKeepAliveRequest.of({ id: 7n })));
});

test('the watches that one write wakes are served over many event-loop turns', async (t) => {
  const member = new FakeMember();
  t.mock.method(member.watches, 'readWatch', async () => ({ type: 'compacted', compactRevision: 1 }));
  const sink = flood(t, member, watchService.watch, WatchCreate.of({ key: KEY }));
  sink.responses = 0;
  await member.call(put(KEY, KEY));
  await assertSpread(sink);
});
