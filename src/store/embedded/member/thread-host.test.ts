import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { lockDirectory } from '../../../runtimes/host/directory/directory.ts';
import { keepProcess } from '../../../runtimes/host/time.ts';
import { open } from '../open.ts';
import { ThreadHost } from './thread-host.ts';
import { plainOptions } from './thread-options.fixture.ts';
import type { ThreadStart } from './thread-protocol.ts';

const HOST = '127.0.0.1';

const STARTS = {
  async instance(t: TestContext): Promise<ThreadStart> {
    const [port] = await freePorts(1);
    const kind = { type: 'instance', instances: new Map([['a', { host: HOST, port }]]) } as const;
    return { kind, options: plainOptions(temporaryDirectory(t), 'a') };
  },
  async shared(t: TestContext): Promise<ThreadStart> {
    const options = plainOptions(temporaryDirectory(t), 'a');
    const lock = await lockDirectory(options.directory, true);
    t.after(() => lock.release());
    return { kind: { type: 'shared', occasion: 'open' }, options: { ...options, settings: { claim: lock.claim } } };
  },
};

for (const [kind, prepare] of Object.entries(STARTS)) {
  describe(`the thread of a member of kind ${kind}`, () => {
    test('has exited when close() resolves, and close() is idempotent', async (t) => {
      t.after(keepProcess());
      const host = new ThreadHost(await prepare(t));
      assert.equal(await host.started, null);
      assert.equal(host.stopCause, null);
      await Promise.all([host.close(), host.close()]);
      assert.match(String(host.stopCause), /"member a" exited with code 0/);
      await host.close();
    });

    test('has exited when its start rejects, and the error keeps its code', async (t) => {
      t.after(keepProcess());
      const [port] = await freePorts(1);
      await using occupant = createServer().listen(port, HOST);
      await once(occupant, 'listening');
      const start = await prepare(t);
      const host = new ThreadHost({ ...start, options: { ...start.options, metrics: { host: HOST, port } } });
      await assert.rejects(host.started, { code: 'portInUse' });
      assert.notEqual(host.stopCause, null);
    });
  });
}

test('an abort stops an instance that waits for its cluster, and frees its port', async (t) => {
  const [own, absent] = await freePorts(2);
  const cluster = { a: `${HOST}:${own}`, b: `${HOST}:${absent}` };
  const opening = new AbortController();
  t.mock.method(process, 'emitWarning', (message: string) => {
    if (message.startsWith('instance "a" is waiting to join the cluster: ')) opening.abort(new Error('enough'));
  });
  const options = { name: 'a', cluster, signal: opening.signal };
  await assert.rejects(open(temporaryDirectory(t), options), { message: 'enough' });
  await using successor = createServer().listen(own, HOST);
  await once(successor, 'listening');
});
