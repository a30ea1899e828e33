import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { status } from '@grpc/grpc-js';
import type { StoreRequest } from '../../../src/store/api/command_pb.ts';
import { kvService } from '../../../src/store/api/kv_pb.ts';
import { WatchCreate, type WatchRequest, type WatchResponse, watchService } from '../../../src/store/api/watch_pb.ts';
import { compact, put, remove, txn } from '../../../src/store/machine/requests.ts';
import { type EtcdServer, serveEtcd } from '../../../src/store/server/etcd.ts';
import { FakeMember } from '../../../src/store/server/member/fake-member.fixture.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';

/**
 * Increasing waits for further responses. etcd syncs watches that start in the past every 100 ms, and a busy machine
 * may stall for longer.
 */
const SILENCES_MS = [500, 4_000, 30_000];
const METHODS = { ...kvService, delete: kvService.deleteRange };

function bytes(text: string): Buffer {
  return Buffer.from(text);
}

const HISTORY: readonly StoreRequest[] = [
  put(bytes('a/1'), bytes('one')), // revision 2
  put(bytes('a/2'), bytes('two')),
  txn([], [put(bytes('a/1'), bytes('uno')), put(bytes('b'), bytes('')), remove(bytes('a/2'))]), // 4
  remove(bytes('a/'), { end: bytes('a0') }),
  put(bytes('a/1'), bytes('again')), // 6
  put(bytes('a/1'), bytes('last')),
];

/** Coterie and etcd get the same requests, and must give the same responses. */
describe('watches, compared with a real etcd', { skip: isEtcdMissing }, () => {
  let etcd: Etcd;
  let ours: EtcdServer;
  before(async () => {
    etcd = await Etcd.start();
    ours = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
    for (const { address } of [etcd, ours]) {
      using client = new TestClient(address);
      for (const request of HISTORY) await client.call(METHODS[request.type as 'put'], request as never);
    }
  });
  after(async () => {
    await ours.close();
    await etcd.stop();
  });

  async function agree(ask: (address: string) => Promise<unknown>): Promise<unknown> {
    const [theirs, answer] = await Promise.all([etcd.address, ours.address].map(ask));
    assert.deepEqual(answer, theirs);
    return answer;
  }

  /** Compares the responses to watch requests, and listens for longer if some seem to be missing. */
  async function agreeOn(requests: readonly WatchRequest[], watchCount: number): Promise<void> {
    for (const silenceMs of SILENCES_MS) {
      try {
        const said = await agree((address) => converse(address, requests, silenceMs));
        return assert.equal((said as ReadonlyMap<bigint, unknown>).size, watchCount);
      } catch (error) {
        if (silenceMs === SILENCES_MS.at(-1)) throw error;
      }
    }
  }

  it('watches from past and current revisions return the same results as in etcd', async () => {
    const all = { key: bytes('\0'), end: bytes('\0') };
    const creates: Partial<WatchCreate>[] = [
      { ...all, startRevision: 2 },
      { ...all, startRevision: 2, previous: true },
      { ...all, startRevision: 3, filters: ['noPut'] },
      { ...all, startRevision: 3, filters: ['noDelete'], watchId: 7n },
      { key: bytes('a/1'), startRevision: 1, previous: true },
      { key: bytes('a/'), end: bytes('a0'), startRevision: 4 },
      { key: bytes('b'), end: bytes('a') },
      { key: bytes('b'), watchId: 7n },
      { startRevision: 2 },
      { key: bytes('none'), startRevision: 100 },
    ];
    await agreeOn(creates.map(WatchCreate.of), 9); // eight watches, plus the rejected requests
  });

  it('cancelled watches get the same responses as in etcd', async () => {
    const key = bytes('a/1');
    const create = WatchCreate.of({ key });
    await agreeOn([create, { type: 'cancel', watchId: 5n }, { type: 'cancel', watchId: 0n }, create], 2);
  });

  const watches: readonly (readonly string[])[] = [
    ['a/1', '--rev=2'],
    ['a/', '--prefix', '--rev=2', '--prev-kv'],
    ['a/', 'a/2', '--rev=3', '-w', 'fields'],
    ['', '--prefix', '--rev=1', '--prev-kv'],
  ];
  for (const typed of watches) {
    it(`etcdctl watch ${typed.join(' ')} prints the same as with etcd`, async () => {
      const printed = await agree((address) => etcdctlWatch(address, typed, 'last'));
      assert.match(String(printed), /uno/);
    });
  }

  it('etcdctl watch reports the same progress as with etcd', async () => {
    await agree((address) => etcdctlWatch(address, ['-i'], 'progress notify: 7', 'watch a/1\nprogress\n'));
  });

  it('watches from compacted revisions get the same responses as in etcd', async () => {
    for (const { address } of [etcd, ours]) {
      using client = new TestClient(address);
      await client.call(kvService.compact, compact(5));
    }
    await agree((address) => etcdctlWatch(address, ['a/', '--prefix', '--rev=3'], 'canceled by the server'));
    const printed = await agree((address) => etcdctlWatch(address, ['a/', '--prefix', '--rev=6', '--prev-kv'], 'last'));
    assert.match(String(printed), /again/);
  });
});

/** Sends requests one by one, and returns each watch's responses in order once all are idle. */
async function converse(address: string, requests: readonly WatchRequest[], silenceMs: number): Promise<unknown> {
  using client = new TestClient(address);
  const { path, request, response } = watchService.watch;
  const encode = (asked: WatchRequest): Buffer => Buffer.from(request.encode(asked));
  const call = client.grpc.makeBidiStreamRequest(path, encode, response.decode);
  for (const asked of requests) call.write(asked);
  const silence = setTimeout(() => call.cancel(), silenceMs);
  const told = new Map<bigint, object[]>();
  call.on('data', (answer: WatchResponse) => {
    silence.refresh();
    const { clusterId: _cluster, memberId: _member, round: _round, revision, ...rest } = answer;
    // In a response with events, etcd's header has the store's revision and Coterie's has the watch's progress, so do
    // not compare it.
    const said = rest.events.length > 0 ? rest : { ...rest, revision };
    told.set(rest.watchId, [...(told.get(rest.watchId) ?? []), said]);
  });
  const [error] = await once(call, 'error');
  assert.equal(error.code, status.CANCELLED);
  return told;
}

/**
 * Returns etcdctl's output up to the text `last`. Later output is dropped, because it may arrive in a separate write.
 */
async function etcdctlWatch(address: string, typed: readonly string[], last: string, input = ''): Promise<string> {
  const env = { ...process.env, ETCDCTL_API: '3' };
  const child = spawn('etcdctl', ['--endpoints', address, 'watch', ...typed], { env, stdio: 'pipe' });
  const ended = once(child, 'close');
  child.stdin.write(input);
  let printed = '';
  const done = Promise.withResolvers<void>();
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      printed += chunk;
      if (printed.includes(last)) done.resolve();
    });
  }
  await Promise.race([done.promise, ended]);
  child.kill();
  await ended;
  assert.ok(printed.includes(last), `etcdctl ended, and printed ${JSON.stringify(printed)} without "${last}"`);
  const told = printed.slice(0, printed.indexOf(last) + last.length);
  return told.replaceAll(/"(ClusterID|MemberID|RaftTerm|Revision)" : \d+/g, '$1').replaceAll(address, 'ADDRESS');
}
