// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { PATIENCE_MS, until } from '../../../../../test/support/until.ts';
import { frameOf } from '../../../../runtimes/host/net/frame.ts';
import { encodeGreeting } from '../../../../runtimes/host/net/handshake.ts';
import { forceNewCluster } from '../../../admin/force-new-cluster.ts';
import { PATIENT, stoppedCluster, write } from './stopped-cluster.fixture.ts';

const REMOVED = { code: 'removed', message: /removed from its cluster while it was unreachable.*member salvage/ };

function refuseAsRemoved(clusterId: string) {
  const refusal = { type: 'refused', cluster: 'a,b,c', reason: '', verdict: 'removed', clientAddress: '' } as const;
  return (socket: Socket) => socket.end(frameOf(encodeGreeting({ ...refusal, clusterId })));
}

test('start-up is not delayed by peers that respond or refuse the connection', async (t) => {
  const { start } = await stoppedCluster(t);
  const deadline = AbortSignal.timeout(PATIENCE_MS);
  t.mock.timers.enable({ apis: ['setTimeout'] }); // so the wait for a silent peer would never end
  const starting = start('a').then(() => start('c'));
  await Promise.race([starting, once(deadline, 'abort')]);
  t.mock.timers.reset();
  assert(!deadline.aborted, 'the members did not start while their timers stood still');
  await write(await starting);
});

describe('starting members', { concurrency: true }, () => {
  for (const [survivor, ...lost] of [
    ['a', 'b', 'c'],
    ['c', 'a', 'b'],
  ] as const) {
    test(`after ${survivor} has forced a new cluster, the lost members do not start, even once it is down`, async (t) => {
      const { root, start } = await stoppedCluster(t);
      await forceNewCluster(join(root, survivor), {});
      const running = await start(survivor);
      await Promise.all(lost.map((name) => assert.rejects(start(name), REMOVED)));
      await write(running);
      await running.close();
      await Promise.all(lost.map((name) => assert.rejects(start(name), REMOVED)));

      await writeFile(join(root, lost[1], 'removed.json'), '{');
      await assert.rejects(start(lost[1]), { code: 'directoryFormat', message: /removed\.json/ });
      await forceNewCluster(join(root, lost[0]), {});
      await write(await start(lost[0]));
    });
  }

  test('after force-new-cluster, the survivor listens at its stored peer address by default, and refuses the former members', async (t) => {
    const { root, start, listenAs } = await stoppedCluster(t);
    await forceNewCluster(join(root, 'a'), {});
    const events: unknown[] = [];
    const options = { cluster: null, clientAddress: '127.0.0.1:1', onLog: (_, fields) => events.push(fields?.event) };
    const survivor = await start('a', options);
    await assert.rejects(start('b'), REMOVED);
    await survivor.close();

    await listenAs('a', () => {});
    await write(await start('a', options));
    assert(events.includes('notListening'), events.join());
  });

  test('a former member that is still running isolates itself when the survivor of force-new-cluster starts', async (t) => {
    const { root, start } = await stoppedCluster(t);
    await forceNewCluster(join(root, 'c'), {});
    const failed = Promise.withResolvers<never>();
    const [a] = await Promise.all([start('a', { onFailed: failed.reject }), start('b')]);
    await Promise.all([start('c'), assert.rejects(failed.promise, REMOVED)]);
    assert.equal(a.node.isConnected('b'), false);
    assert(existsSync(join(root, 'a', 'removed.json')));
  });

  test('members join no election while a peer may still reject them, but start if it never responds', async (t) => {
    const { start, listenAs } = await stoppedCluster(t);
    await listenAs('a', () => {});
    const events: unknown[] = [];
    const timing = { heartbeatMs: 10, electionMs: 100, leaseMs: 50 };
    const startAndNote = async (name: string) => {
      const member = await start(name, { timing, onLog: (_, fields) => events.push(fields?.event) });
      events.push('started');
      return member;
    };
    const [b] = await Promise.all([startAndNote('b'), startAndNote('c')]);
    await write(b);
    assert(events.indexOf('leading') > events.lastIndexOf('started'), events.join());
  });

  test("a peer's \"you were removed\" blocks a member's start only if it names the member's cluster, and until that peer accepts it", async (t) => {
    const { root, clusterId, start, listenAs } = await stoppedCluster(t);
    const refuseAsA = (id: string) => listenAs('a', refuseAsRemoved(id));
    for (const other of ['f00', '']) {
      const stop = await refuseAsA(other);
      await (await start('c')).close();
      stop();
    }
    const stop = await refuseAsA(clusterId);
    await assert.rejects(start('c'), REMOVED);
    stop();
    await start('b');
    await assert.rejects(start('c'), REMOVED);
    await start('a');
    await write(await start('c'));
    assert(!existsSync(join(root, 'c', 'removed.json')));
  });

  test('a member persists a rejection that arrives before it has learned the cluster id', async (t) => {
    const { root, clusterId, start, listenAs } = await stoppedCluster(t);
    const stop = await listenAs('a', refuseAsRemoved(clusterId));
    const joining = { directory: join(root, 'empty'), joins: clusterId };
    await assert.rejects(start('c', joining), REMOVED);
    stop();
    await assert.rejects(start('c', joining), REMOVED);
  });

  test('a member keeps running although another cluster has removed a member of the same name', async (t) => {
    const [own, other] = await Promise.all([stoppedCluster(t), stoppedCluster(t)]);
    await forceNewCluster(join(other.root, 'a'), {});
    await other.start('a', { cluster: own.cluster });
    const [b] = await Promise.all([own.start('b'), own.start('c')]);
    await write(b);
  });

  test('a member whose log lacks the cluster id stops only if most peers belong to another cluster', async (t) => {
    const { root, clusterId, start, listenAs } = await stoppedCluster(t);
    const directory = join(root, 'empty');
    // A crash leaves this state if it comes before the log has recorded that the first slot is chosen.
    const founder = await start('c', { directory });
    founder.node.identify(clusterId);
    await founder.close();
    await listenAs('a', refuseAsRemoved('f00'));
    await (await start('c', { directory })).close();
    await listenAs('b', refuseAsRemoved('f00'));
    await assert.rejects(start('c', { directory }), {
      code: 'foreignCluster',
      message: new RegExp(`has the data of cluster "a,b,c" \\(${clusterId}\\), but peer "[ab]" .* "a,b,c" \\(f00\\)`),
    });
  });

  test('a removed member does not start until it is added again', async (t) => {
    const { cluster, start } = await stoppedCluster(t);
    const failed = Promise.withResolvers<Error>();
    const [a, b, c] = await Promise.all([start('a'), start('b'), start('c', { onFailed: failed.resolve })]);
    assert.equal(await a.changeMembers({ type: 'remove', node: 'c' }, PATIENT), null);
    await failed.promise;
    await Promise.all([a.close(), b.close(), c.close()]);
    await assert.rejects(start('c'), { code: 'removed' });
    const [again] = await Promise.all([start('a'), start('b')]);
    await write(again);
    await assert.rejects(start('c'), { code: 'removed' });
    const to = { peer: cluster.get('c') ?? null, client: '' };
    assert.equal(await again.changeMembers({ type: 'addLearner', node: 'c', to }, PATIENT), null);
    const added = await until(
      () => start('c').catch(() => undefined),
      () => 'c stays removed',
    );
    await write(added);
  });
});
