// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { until } from '../../../../test/support/until.ts';
import { MemoryStorage } from '../../../exports/kernel.ts';
import { unseenRevision } from '../../admin/start-revision.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { AuthRequest, type StoreRequest } from '../../api/command_pb.ts';
import type { KeyValue } from '../../api/kv_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import { spanOf } from '../../api/span.ts';
import { saveBackup, streamBackup } from '../../backup/file/backup-file.ts';
import { backupState } from '../../backup/file/initial-state.ts';
import { restore } from '../../backup/restore/restore-directory.ts';
import { execute } from '../../machine/execute.fixture.ts';
import { StoreMachine } from '../../machine/machine.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { compact, EVERYTHING, put, range, remove, txn } from '../../machine/requests.ts';
import { CORE } from '../../sharding/map.ts';
import type { QueryReplies } from '../../sharding/messages.ts';
import type { Member } from '../api.ts';
import { enableSharding, serveMember } from '../served.fixture.ts';

const PATIENT = { timeoutMs: 60_000 };
const served = await serveMember();
after(() => served[Symbol.asyncDispose]());

async function call<Request extends StoreRequest>(
  request: Request,
  at: Member = served.member,
): Promise<ResponseTo<Request>> {
  const response = await at.call(request, PATIENT);
  if (isRefused(response)) assert.fail(response.message);
  return response;
}

const everything = (revision = 0) => range(EVERYTHING.key, { ...EVERYTHING, revision });

test('a backup has the keys and the leases of one revision, before, during and after sharding', async () => {
  const revokedAt = new Map<bigint, number>();
  const states: { readonly revision: number; readonly machine: StoreMachine }[] = [];
  const tenants = [1n, 2n, 3n].map(async (first) => {
    for (let id = first, left = 20; left > 0; id += 3n, left -= Number(served.member.isSharded)) {
      await call({ type: 'leaseGrant', id, ttlSeconds: 600 });
      await call(
        txn(
          [],
          ['a', 'x'].map((key) => put(bytes(key + id), bytes('v'), { lease: id })),
        ),
      );
      revokedAt.set(id, (await call({ type: 'leaseRevoke', id, grantedAt: 0 })).revision);
      await setTimeout(Number(first));
    }
  });
  let isOver = false;
  const work = Promise.all([...tenants, enableSharding([served], ['m'])]).finally(() => {
    isOver = true;
  });
  while (!isOver) {
    using state = await served.member.pin();
    const storage = new MemoryStorage();
    for await (const page of state.pages) for (const row of page) storage.set(...row);
    states.push({ revision: state.revision, machine: new StoreMachine(storage) });
  }
  await work;
  for (const { revision, machine } of states) {
    while (!machine.reload());
    const [{ kvs }, found] = [await call(everything(revision)), execute(machine, everything())];
    assert.deepEqual(found.type === 'range' && plain(found.kvs), plain(kvs));
    assert(kvs.every(({ lease }) => machine.leases.has(lease)));
    for (const id of machine.leases.all.keys()) assert((revokedAt.get(id) ?? 0) > revision);
  }
});

test('a backup survives a split and a compaction, and restores as one group that can be sharded again', async (t) => {
  const directory = temporaryDirectory(t);
  await call(AuthRequest.of({ action: 'addUser', user: 'ann' }));
  await call({ type: 'leaseGrant', id: -7n, ttlSeconds: 600 });
  for (const key of 'albkcxy') await call(put(bytes(key), new Uint8Array(400_000), { lease: key < 'y' ? -7n : 0n }));
  const { kvs } = await call(everything());
  let compacted = 0;
  async function* disturbed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of streamBackup(served.member)) {
      yield chunk;
      if (chunk.length < 400_000 || compacted > 0) continue;
      const shard = { group: 2, epoch: 1, from: '', to: 'm', partition: null };
      await served.member.run(
        { type: 'order', group: CORE, command: { type: 'split', shard, at: 'f', replicas: ['a'] } },
        PATIENT,
      );
      await until(
        async () => (await heirsRows()) !== 'outdated' || undefined,
        () => 'the shard does not split',
      );
      compacted = (await call(remove(EVERYTHING.key, EVERYTHING))).revision;
      await call(compact(compacted));
      await setTimeout(2_500); // groups keep history for two seconds in any case
    }
  }
  const backup = await saveBackup(disturbed(), join(directory, 'backup'));
  await until(
    async () => Object(await heirsRows()).compacted === compacted || undefined,
    () => 'the history stays after the backup',
  );

  const data = join(directory, 'data');
  await restore(backupState(backup), {
    members: new Map([['a', null]]),
    directories: new Map([['a', data]]),
    revision: unseenRevision(backup, Date.now()),
  });
  await using restored = await serveMember({ directory: data });
  assert.deepEqual(plain((await call(everything(), restored.member)).kvs), plain(kvs));
  assert.deepEqual([restored.member.isSharded, restored.member.auth.state], [false, served.member.auth.state]);
  await enableSharding([restored], 2);
  await call({ type: 'leaseRevoke', id: -7n, grantedAt: 0 }, restored.member);
  assert.deepEqual(plain((await call(everything(), restored.member)).kvs), plain(kvs.slice(-1)));
});

function heirsRows(): Promise<QueryReplies['rows']> {
  const question = { type: 'rows', epoch: 1, span: spanOf(EVERYTHING), from: ROWS, revision: 1, writes: 0 } as const;
  return served.member.run({ type: 'question', group: 4, query: question, isStale: false }, PATIENT);
}

function plain(kvs: readonly KeyValue[]): unknown[] {
  return kvs.map((kv) => ({ ...kv, key: [...kv.key], value: kv.value.length }));
}
