import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { until } from '../../support/until.ts';

const ROOT = { user: 'root', password: 'secret', timeoutMs: 30_000 };

test('three of five nodes recover with authentication on, and the lost two stop when they return together', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-disaster-'));
  const at = (await freePorts(10)).map((port) => `127.0.0.1:${port}`);
  const flags = ['--cluster', [...'abcde'].map((name, index) => `${name}=${at[5 + index]}`).join()];
  const nodes = [...'abcde'].map(
    (name, index) => new TestNode({ name, client: at[index], calls: 0 }, join(directory, name), flags),
  );
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(directory, { recursive: true });
  });
  await Promise.all(nodes.map((node) => node.start()));
  const clientsOf = (some) => some.map(({ client }) => client);
  let reachable = nodes;
  const run = (line, env = { COTERIE_USER: 'root:secret' }) =>
    runRecorded([...line.split(' '), `--endpoints=${clientsOf(reachable)}`], { env, input: async () => 'secret' });
  const succeed = (line, env = undefined) => {
    let last = '';
    const attempt = async () => {
      const { code, stdout, stderr } = await run(line, env);
      last = stdout + stderr;
      return code === 0 ? stdout : undefined;
    };
    return until(attempt, () => `${line}: ${last}`);
  };
  const overview = async () => JSON.parse(await succeed('shards --json'));

  await succeed('shards grow --at m,y --core-voters 3', {});
  await succeed('user add root', {});
  await succeed('user grant root root', {});
  await succeed('auth enable', {});
  const voters = await until(
    async () => {
      const found = (await overview()).nodes.filter(({ core }) => core !== 'learner');
      return found.length === 3 ? found.map(({ node }) => node) : undefined;
    },
    () => 'the core keeps five voters',
  );
  await succeed('shards set --moves 0');
  const lost = nodes.filter(({ name }) => voters.slice(0, 2).includes(name));
  const survivors = nodes.filter((node) => !lost.includes(node));
  for (const [index, { name }] of survivors.entries())
    await succeed(`shards move ${index + 1} ${name},${voters[0]},${voters[1]}`);
  await succeed('shards set --replicas 2');
  await succeed(`shards move 4 ${voters[0]},${voters[1]}`);
  await succeed('shards set --replicas 3');
  assert.match((await run('recover --confirm')).stderr, /nothing to recover/);

  await using store = connect(clientsOf(nodes), ROOT);
  await store.put('b', 'before');
  await store.put('z', 'lost');
  const { revision } = await store.put('x', 'before');
  // Without a revision, a watch that a slow machine creates only after the recovery would wait for ever.
  const watched = Array.fromAsync(store.watch({ prefix: '' }, { revision: revision + 1 })).catch(({ code }) => code);
  await store.get('x');
  // The two nodes that will be lost are a quorum, so the surviving replica of "b" may receive the write later.
  await using holder = connect(survivors[1].client, { ...ROOT, discover: false });
  await until(
    async () => (await holder.get('b', { consistency: 'stale' })) ?? undefined,
    () => 'the write of "b" does not reach its survivor',
  );
  await lost[0].pause();
  await lost[1].kill();
  reachable = survivors.slice(0, 1);
  assert.match((await run('recover --confirm')).stderr, new RegExp(`${lost[0].name} (is|may) not (be )?lost`));
  await lost[0].kill();
  assert.match((await run('status')).stdout, /lost for good, see docs\/operations\/lost-quorum.md/);
  assert.notEqual((await run('recover --confirm', {})).stderr.match(/user|authentication/), null);
  const plan = await run('recover');
  t.diagnostic(plan.stdout + plan.stderr);
  assert.equal(plan.code, 1);
  assert.match(plan.stdout, /0 +the core.*partial.*Nothing was changed/s);
  assert.match(plan.stdout, /All keys of group 4 \(keys from "y"\)/);
  const [suggested] = /recover --lost \w,\w --recreate 4 --lease-ttl TIME --confirm/.exec(plan.stdout);
  const confirmed = suggested.replace('TIME', '10s');
  assert.match(
    (await run(confirmed.replace(/,\w/, ''))).stderr,
    /does not respond, but is not named in --lost\. Start every/,
  );
  assert.match((await run(confirmed.replace(' --recreate 4', ''))).stderr, /is not named in --recreate\. To accept/);

  const recovered = await run(`${confirmed} --json`);
  assert.equal(recovered.code, 0, recovered.stderr);
  assert.deepEqual(
    JSON.parse(recovered.stdout).groups.map(({ group }) => group),
    [0, 1, 2, 3],
  );
  assert.partialDeepStrictEqual(JSON.parse(recovered.stdout).lostRanges, [{ group: 4, from: 'y', to: null }]);
  assert.match(JSON.parse(recovered.stdout).problems.join(), /group 3 has only 1 of 3 replicas/);
  assert.match((await run('status')).stdout, /fewer than 3 replicas in 4 of 4 groups/);
  assert.equal(await watched, 'compacted');
  assert((await store.put('x', 'after')).revision > revision + 2 ** 32);
  await succeed('shards set --moves 8');
  await until(
    async () =>
      (await overview()).groups.every(({ replicas, move }) => replicas.length === 3 && move === null) || undefined,
    () => 'the groups are not repaired',
  );

  await Promise.allSettled(lost.map((node) => node.start()));
  for (const node of lost) await node.complaint(/removed .* may hold writes that the cluster has lost/);
  assert.deepEqual(await Promise.all(lost.map(({ ended }) => ended)), [1, 1]);
  await Promise.all(survivors.map((node) => node.kill()));
  await Promise.all(survivors.map((node) => node.start()));
  assert.equal(await succeed('get b'), 'before\n');
  assert.equal(await succeed('get x'), 'after\n');
  assert.equal(await succeed('get z'), '');
  await succeed('put z after');
  await succeed(`backup ${join(directory, 'backup')}`);
  await succeed('status');
});
