// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { connect as dial } from 'node:net';
import { after, before, describe, it, test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { connect } from '../../../exports/coterie.ts';
import { Channel } from '../../../runtimes/host/net/channel.ts';
import type { ToClient, ToMember } from '../../api/calls/native-messages.ts';
import { AuthRequest, StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { RANDOM_SESSION_MIN } from '../../api/random-session.ts';
import { compact, increment, put, range } from '../../machine/requests.ts';
import { coreCommandV6, queryV6 } from '../../sharding/formats/requests.ts';
import { encodeEnvelope } from '../../sharding/messages.ts';
import { GroupReplica } from '../../sharding/shard/replica.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember, serveMembers } from '../served.fixture.ts';

const KEY = Buffer.from('k');
const COUNT = StoreRequest.encode(increment(KEY, 1n));

/** Sends one message on a new native connection. Returns the reply, or null if the member disconnects. */
async function say({ port }: Served, message: ToMember): Promise<ToClient | null> {
  const { promise, resolve } = Promise.withResolvers<ToClient | null>();
  const channel = new Channel<ToMember>(dial(port, '127.0.0.1'), {
    frameBytesMax: 10_000,
    onMessages: (messages) => (messages as ToClient[]).filter(([type]) => type !== 'view').forEach(resolve),
    onClosed: () => resolve(null),
  });
  channel.send(message);
  return promise.finally(() => channel.close(null));
}

function count(at: Served, session: number, sequence: number): Promise<StoreResponse> {
  const look = async () => {
    const answer = (await say(at, ['execute', session, sequence, sequence - 1, COUNT]))?.[3];
    return answer instanceof Uint8Array ? StoreResponse.decode(answer) : undefined;
  };
  return until(look, () => 'the command is not answered');
}

describe('three members that are sharded during writes', () => {
  let all: Served[];
  let written: number[];
  after(() => Promise.all(all.map((one) => one[Symbol.asyncDispose]())));
  before(async () => {
    all = await serveMembers(['a', 'b', 'c']);
    await using store = connect(
      all.map(({ address }) => address),
      LONG_TIMEOUT,
    );
    await store.get('z');
    const writers = [
      () => store.put('z', ''),
      ...all.map(
        ({ member }) =>
          () =>
            member.call(put(Buffer.from('z'), KEY), LONG_TIMEOUT),
      ),
    ];
    let isGrown = false;
    written = [];
    const writing = [...writers, ...writers].map(async (write) => {
      while (!isGrown) {
        const response = await write();
        assert('revision' in response, JSON.stringify(response));
        written.push(response.revision);
      }
    });
    await Promise.all([...writing, enableSharding(all, ['m']).finally(() => (isGrown = true))]);
  });

  it('each write during sharding is executed once, at a distinct revision', async () => {
    assert.equal(new Set(written).size, written.length);
    const kvs = [{ version: written.length, modRevision: Math.max(...written) }];
    for (const { member } of all)
      assert.partialDeepStrictEqual(await member.call(range(Buffer.from('z')), LONG_TIMEOUT), { kvs });
  });

  it('a native command is executed once, even if it is sent to every member', async () => {
    for (const sequence of [1, 2])
      for (const response of await Promise.all(all.map((at) => count(at, RANDOM_SESSION_MIN, sequence))))
        assert.partialDeepStrictEqual(response, { value: BigInt(sequence) });
  });

  it('clients that are given one address spread over all members', async () => {
    const deletions = () => all.map(({ monitor }) => monitor.calls.forPath('/etcdserverpb.KV/DeleteRange').started);
    const look = async () => {
      await using store = connect(all[0]?.address ?? '', LONG_TIMEOUT);
      for (let left = 3; left > 0; left -= 1) await store.delete('nothing');
      return deletions().every(Boolean) || undefined;
    };
    await until(look, () => `the members were asked ${deletions()} times`);
  });

  it('leadership transfer covers the shard groups, and not only the core', async () => {
    const leadsGroups = ({ member }: Served) => {
      const host = member.node;
      return host.processes
        .map((name) => host.inspect(name))
        .some((one) => one instanceof GroupReplica && one.isLeader);
    };
    const leader = await until(
      () => all.find(leadsGroups),
      () => 'no group has a leader',
    );
    await until(
      () => leader.member.transferLeadership().then(() => !leadsGroups(leader) || undefined),
      () => 'it leads on',
    );
  });
});

test('the core answers a late retry of a command from before sharding', async () => {
  await using served = await serveMember();
  await served.member.call(range(KEY), LONG_TIMEOUT);
  const opened = await say(served, ['open', 'nonce']);
  assert(opened?.[0] === 'other');
  const { session } = opened[1];
  const first = await count(served, session, 1);
  await enableSharding([served], 2);
  assert.deepEqual(await count(served, session, 1), first);
  assert.partialDeepStrictEqual(await count(served, session, 2), { code: 'moved' });
  assert.partialDeepStrictEqual(await say(served, ['execute', session + 1, 1, 0, COUNT]), [
    'other',
    { reason: 'sessionExpired' },
  ]);
  assert.partialDeepStrictEqual(await served.member.call(range(KEY), LONG_TIMEOUT), { kvs: [{ version: 1 }] });
});

describe('a member of a sharded store', () => {
  let served: Served;
  after(() => served[Symbol.asyncDispose]());
  before(async () => {
    served = await serveMember();
    await enableSharding([served], ['long/2']);
  });

  it('disconnects a client that sends messages reserved for members', async () => {
    const requests = [AuthRequest.of({ action: 'disable' }), { type: 'setAlarm', member: 1n, raised: true } as const];
    for (const body of [
      encodeEnvelope(coreCommandV6, { type: 'compact', revision: 2 ** 40 }),
      ...requests.map((one) => StoreRequest.encode(one)),
    ])
      for (const session of [RANDOM_SESSION_MIN, 2 * RANDOM_SESSION_MIN])
        assert.equal(await say(served, ['execute', session, 1, 0, body]), null);
    assert.equal(await say(served, ['read', 1, encodeEnvelope(queryV6, { type: 'numbers', count: 2 ** 40 })]), null);
  });

  it('a late retry of a request that its client has acknowledged gets unknownOutcome, without being resubmitted in a loop', async () => {
    const run = (sequence: number, timeoutMs: number) => {
      const ticket = { client: 'late', sequence, acknowledged: sequence - 1 };
      return served.member.run<{ revision: number }>(
        { type: 'request', request: put(KEY, KEY), principal: '', requestId: ticket },
        { timeoutMs },
      );
    };
    const { revision } = await run(2, LONG_TIMEOUT.timeoutMs);
    await assert.rejects(run(1, 200), { code: 'unknownOutcome' });
    assert((await run(3, LONG_TIMEOUT.timeoutMs)).revision - revision < 10);
  });

  it('builds large responses completely, and counts their memory until they are sent', async () => {
    await using store = connect(served.address, LONG_TIMEOUT);
    for (const key of [0, 1, 2, 3]) await store.put(`long/${key}`, new Uint8Array(1_000_000));
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const everything = range(Buffer.from('long/'), { end: Buffer.from('long0') });
    assert.partialDeepStrictEqual(await served.member.call(everything, { ...LONG_TIMEOUT, ended }), { count: 4 });
    assert(served.member.status().answerBytes > 4_000_000);
    resolve();
    await new Promise(setImmediate);
    assert.equal(served.member.status().answerBytes, 0);
    const { previous } = await store.delete({ prefix: 'long/' }, { previous: true });
    assert.deepEqual(
      previous.map(({ value }) => value.length),
      Array(4).fill(1_000_000),
    );
  });

  it('a write is unaffected if the caller reuses its buffers immediately', async () => {
    const value = Uint8Array.of(1);
    const written = served.member.call(put(KEY, value), LONG_TIMEOUT);
    value.fill(2);
    await written;
    assert.partialDeepStrictEqual(await served.member.call(range(KEY), LONG_TIMEOUT), {
      kvs: [{ value: Uint8Array.of(1) }],
    });
  });

  it("building a write's response for a made-up future revision fails with answerGone", async () => {
    await assert.rejects(served.member.buildResponse(put(KEY, KEY, { previous: true }), [2 ** 50, 1], LONG_TIMEOUT), {
      code: 'answerGone',
    });
  });

  it('rejects oversized requests, and requests beyond the memory limit for pending requests', async () => {
    assert.partialDeepStrictEqual(await served.member.call(put(KEY, new Uint8Array(2e6))), { code: 'requestTooLarge' });
    const impatient = new AbortController();
    const large = { encoded: new Uint8Array(2 ** 27), signal: impatient.signal };
    const [first, second] = [served.member.call(range(KEY), large), served.member.call(range(KEY))];
    impatient.abort();
    await Promise.all([
      assert.rejects(first, { name: 'AbortError' }),
      assert.rejects(second, { message: /requests waiting in this member have reached its limit/ }),
    ]);
    assert.equal((await served.member.call(range(KEY), LONG_TIMEOUT)).type, 'range');
  });
});

test('during an alarm, defragmentation returns only once the reported size excludes compacted history', async (t) => {
  await using served = await serveMember();
  await enableSharding([served], ['m']);
  const { member } = served;
  const size = () => member.refresh().then(() => member.status().storageBytesInUse);
  const untilSize = (holds: (bytes: number) => boolean) =>
    until(
      async () => holds(await size()) || undefined,
      () => 'the shard to report its size',
    );
  await member.call(put(KEY, new Uint8Array(100_000)), LONG_TIMEOUT);
  const { revision } = await member.call(put(KEY, KEY), LONG_TIMEOUT);
  await untilSize((bytes) => bytes > 100_000);
  const { sharded } = member.keyspace;
  const before = sharded.overview;
  await member.call({ type: 'setAlarm', member: 1n, raised: true }, LONG_TIMEOUT);
  await member.call(compact(revision), LONG_TIMEOUT);
  await untilSize((bytes) => bytes < 100_000);
  // The first fetch of the statistics still gets the report from before the compaction.
  const runJob = sharded.runJob.bind(sharded);
  const stale = [before];
  t.mock.method(
    sharded,
    'runJob',
    async (job, options) => (job.type === 'overview' && stale.pop()) || runJob(job, options),
  );
  await member.reclaim();
  assert((await size()) < 100_000);
});
