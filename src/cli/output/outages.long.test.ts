import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { freePorts } from '../../../test/support/ports.ts';
import { until } from '../../../test/support/until.ts';
import { connect } from '../../exports/coterie.ts';
import { LONG_TIMEOUT, serveMember, serveMembers } from '../../store/server/served.fixture.ts';
import { serveShardOutage } from '../../store/server/shard-outage.fixture.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';

function start(t, line: string, address: string) {
  const warnings: string[] = [];
  const interrupted = Promise.withResolvers<void>();
  t.after(() => interrupted.resolve());
  const ended = runRecorded(line.split(' '), {
    env: { COTERIE_ENDPOINTS: address },
    warn: (warning) => warnings.push(warning),
    interrupted: () => interrupted.promise,
  });
  const warned = (pattern: RegExp) =>
    until(
      () => warnings.find((warning) => pattern.test(warning)),
      () => `${pattern} among ${warnings}`,
    );
  return { ended, warned, warnings };
}

describe('a command that waits', { concurrency: true }, () => {
  for (const line of ['watch k', 'watch k --json', 'elect e --listen', 'queue result q id']) {
    it(`reports that nothing listens, and continues once the store starts: ${line}`, async (t) => {
      const [port = 0] = await freePorts(1);
      const { ended, warned } = start(t, line, `127.0.0.1:${port}`);
      await warned(/waiting for the store: .*cannot connect/);
      await using _ = await serveMember({}, port);
      if (line.startsWith('queue')) assert.equal((await ended).code, 4);
      else await warned(/available again/);
    });
  }

  it('says that the store has lost its quorum', async (t) => {
    const [a, b] = await serveMembers(['a', 'b']);
    t.after(() => Promise.all([a, b].map((served) => served[Symbol.asyncDispose]())));
    await using store = connect(a.address, LONG_TIMEOUT);
    await store.lock('l', { ttlSeconds: 600 });
    const commands = ['watch k', 'lock l --ttl 600 -- true', 'queue work q -- true'].map((line) =>
      start(t, line, a.address),
    );
    await until(
      async () => (await store.count({ prefix: 'l' })) >= 2 || undefined,
      () => 'the lock command to wait',
    );
    await b[Symbol.asyncDispose]();
    for (const { warned } of commands) await warned(/no quorum: 1 of 2 members|has no leader/);
  });

  it('reports an outage of the shard that holds its keys, and ignores other shards', async (t) => {
    await using cluster = await serveShardOutage();
    await cluster.stopShard();
    const unaffected = start(t, 'watch a --prefix', cluster.address);
    const lines = [
      'watch n --prefix',
      'watch n --initial',
      'watch a --range z',
      'elect n --listen',
      'queue result q id',
    ];
    const commands = [...lines, 'lock n --ttl 600 -- true'].map((line) => start(t, line, cluster.address));
    for (const { warned } of commands) await warned(/waiting for the store: group 3 \(keys from "m" to "t"\)/);
    await cluster.restartShard();
    for (const { warned } of commands.slice(0, 4)) await warned(/available again/);
    // 'queue result' does not handle the interruption, and would wait forever for a closed cluster.
    assert.equal((await commands[4].ended).code, 4);
    assert.deepEqual(unaffected.warnings, []);
  });
});
