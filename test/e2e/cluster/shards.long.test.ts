import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import type { Overview } from '../../../src/store/sharding/placement/messages.ts';
import { execute } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { pace, starting } from '../../support/servers/pace.ts';
import { suspend } from '../../support/suspend.ts';
import { skipWithout } from '../../support/tools.ts';
import { until } from '../../support/until.ts';

const env = { ETCDCTL_API: '3' };
const skip = skipWithout('etcdctl');

describe('four nodes under load, with shards that split and move', { skip }, () => {
  let directory: string;
  let nodes: TestNode[];
  let load: Load;
  let watch: ChildProcess;
  let watched = '';
  let watchErrors = '';
  /** The exact output expected from the watch. */
  let changes = '';
  let lease: string;
  let round = 0;

  const node = (name: string) => nodes.find((one) => one.name === name) ?? assert.fail(name);
  const endpoints = () => nodes.filter(({ isRunning }) => isRunning).map(({ client }) => client);
  const complaints = () => nodes.map((one) => one.complaints).join('');
  const flags = (at: readonly string[]) => [`--endpoints=${at}`, '--dial-timeout=60s', '--command-timeout=60s'];

  /** Runs an admin command, and retries it because a busy machine may not respond in time. */
  function coterie(line: string, isEnough = (_stdout: string) => true): Promise<string> {
    let last = '';
    const look = async () => {
      const { code, stdout, stderr } = await runRecorded([...line.split(' '), `--endpoints=${endpoints()}`]);
      last = stdout + stderr;
      return code === 0 && isEnough(stdout) ? stdout : undefined;
    };
    return until(look, () => `${line}: ${last}${complaints()}`);
  }

  async function shards(holds: (overview: Overview) => boolean): Promise<Overview> {
    return JSON.parse(await coterie('shards --json', (stdout) => holds(JSON.parse(stdout))));
  }

  /** Runs etcdctl without retries, against all nodes but the one that is drained. */
  async function etcdctl(line: string, input = ''): Promise<string> {
    const at = endpoints().filter((client) => client !== node('b').client);
    const { code, stdout, stderr } = await execute('etcdctl', [...flags(at), ...line.split(' ')], { input, env });
    assert.equal(code, 0, `etcdctl ${line}: ${stderr}${complaints()}`);
    return stdout;
  }

  async function useEtcdctl(): Promise<void> {
    round += 1;
    assert.equal(await etcdctl(`put e/a ${round} --lease=${lease}`), 'OK\n');
    assert.match(
      await etcdctl('txn', `value("e/a") = "${round}"\n\nput e/z ${round}\nput e/b ${round}\n\n\n`),
      /^SUCCESS/,
    );
    changes += [...'azb'].map((key) => `PUT\ne/${key}\n${round}\n`).join('');
    assert.equal(await etcdctl('get e/ --prefix --print-value-only'), `${round}\n`.repeat(3));
    assert.match(await etcdctl(`lease keep-alive --once ${lease}`), /TTL\(3600\)/);
    assert.equal(await etcdctl('lock --ttl=600 door echo inside'), 'inside\n');
  }

  async function during(change: Promise<unknown>): Promise<void> {
    let isOver = false;
    const use = async () => {
      while (!isOver) await useEtcdctl().then(pace);
    };
    await Promise.all([use(), change.finally(() => (isOver = true))]);
  }

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'coterie-shards-'));
    const at = (await freePorts(10)).map((port) => `127.0.0.1:${port}`);
    const cluster = ['--cluster', [...'abcd'].map((name, index) => `${name}=${at[5 + index]}`).join()];
    const joining = ['--join', `${at[0]}`, '--peer', `${at[9]}`, '--domain', 'annex'];
    nodes = [...'abcde'].map(
      (name, index) =>
        new TestNode(
          { name, client: `${at[index]}`, calls: 0 },
          join(directory, name),
          name === 'e' ? joining : cluster,
        ),
    );
    await Promise.all(nodes.slice(0, 4).map((one) => one.start()));
    load = new Load(endpoints(), 8);
    await load.progress(100);
    watch = spawn('etcdctl', [...flags(endpoints()), 'watch', 'e/', '--prefix', '--rev=1'], {
      env: { ...process.env, ...env },
    });
    watch.stdout?.on('data', (chunk) => (watched += chunk));
    watch.stderr?.on('data', (chunk) => (watchErrors += chunk));
    [, lease = ''] = (await etcdctl('lease grant 3600')).split(' ');
  });

  after(async () => {
    watch?.kill('SIGKILL');
    await Promise.allSettled([load?.stop(), ...nodes.map((one) => one.kill())]);
    await rm(directory, { recursive: true });
  });

  it('the store is sharded, and its shards split by size', async () => {
    await during(coterie('shards grow --at e/m --split-size 16KiB'));
    await during(starting(shards(({ groups }) => groups.filter(({ shard }) => shard !== null).length >= 3)));
    await coterie('shards set --split-size 1GiB');
  });

  it("a split finishes although the core's leader is killed, and that node's replicas are replaced", async () => {
    const { nodes: views } = await shards(() => true);
    const killed = node(views.find(({ core }) => core === 'leader')?.node ?? '');
    await coterie('shards set --dead-after 1s');
    const split = coterie('shards split e/b');
    await shards(({ groups, splits }) => splits.length > 0 || groups.some(({ shard }) => shard?.from === 'e/b'));
    await killed.kill();
    await useEtcdctl();
    await starting(
      Promise.all([split, shards(({ groups }) => groups.every(({ replicas }) => !replicas.includes(killed.name)))]),
    );
    await load.progress(50);
    await coterie('shards set --dead-after 10m');
    await killed.start();
  });

  it('a fifth node joins, and another node is drained', async () => {
    await node('e').start();
    await during(starting(coterie('drain b')));
    await node('b').complaint(/is drained: its replicas have moved/);
    assert.equal(await node('b').ended, 0);
    await starting(
      shards(({ groups }) => groups.some(({ replicas, move }) => move === null && replicas.includes('e'))),
    );
    assert.match(await coterie('shards'), /on 4 nodes.*\ne +annex/s);
  });

  it('killing all nodes at once loses no write, and the watch delivers every change once', async () => {
    await load.progress(50);
    const left = nodes.filter(({ isRunning }) => isRunning);
    // etcdctl gives up if it reconnects to a member that has no leader yet, so it waits until all have one.
    await suspend(watch.pid);
    await Promise.all(left.map((one) => one.kill()));
    assert.match(
      (await runRecorded(['member', 'force-new-cluster', node('a').directory])).stderr,
      /the store is sharded/,
    );
    await Promise.all(left.map((one) => one.start()));
    await load.stop();
    for (const { client } of left) {
      const isReady = async () => (await fetch(`http://${client}/health`)).ok || undefined;
      await until(isReady, () => `${client} has no leader`);
    }
    watch.kill('SIGCONT');
    await useEtcdctl();
    await load.verify(endpoints());
    await etcdctl(`lease revoke ${lease}`);
    await until(
      () => watched.endsWith('DELETE\ne/a\n\n') || undefined,
      () => watched + watchErrors,
    );
    assert.equal(watched, `${changes}DELETE\ne/a\n\n`);
  });
});
