import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { coterie, execute, pasted } from '../../support/command.ts';
import { MAIN, ROOT } from '../../support/paths.ts';
import { close, freePorts, listen, portForUp } from '../../support/ports.ts';
import { isAlive } from '../../support/process-usage.ts';
import { Program } from '../../support/program.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { until } from '../../support/until.ts';

describe('the tour', () => {
  let directory: string;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'coterie-tour-'));
  });

  after(async () => {
    await Program.killAll();
    await rm(directory, { recursive: true });
  });

  it('npm start runs a durable store, and the commands that it suggests work when pasted', async () => {
    const [port] = await freePorts(1);
    const flags = ['--', '--client', `127.0.0.1:${port}`, '--data', join(directory, 'start')];
    let started = new Program('npm', ['start', '--silent', ...flags]);
    const pid = await started.pidOf('a');
    const typed = [
      await started.line(/put greeting/),
      await started.line(/coterie get greeting/),
      await started.line(/etcdctl/),
    ];
    const [put, get, etcdctl] = typed.map((line) => line.trim());
    assert.deepEqual(await shell(put), { code: 0, stdout: 'revision 2\n', stderr: '' });
    assert.deepEqual(await shell(get), { code: 0, stdout: 'hello\n', stderr: '' });
    if (spawnSync('etcdctl', ['version']).error === undefined) {
      assert.deepEqual(await shell(etcdctl), { code: 0, stdout: 'greeting\nhello\n', stderr: '' });
    }
    await started.interrupt();
    await gone(pid);

    started = new Program('npm', ['start', '--silent', ...flags]);
    const again = await started.pidOf('a');
    assert.deepEqual(await shell(get), { code: 0, stdout: 'hello\n', stderr: '' });
    await started.end('SIGTERM'); // signal only npm, as a supervisor does
    await gone(again);
  });

  it('the example programs run', async () => {
    const example = (name: string, ...typed: string[]) =>
      execute(process.execPath, ['--conditions=coterie-source', join(ROOT, 'examples', name), ...typed]);
    const embedded = join(directory, 'embedded');
    const rest = (revision: number) => `jobs/1: done\njobs/2: read\nat revision ${revision}, jobs/1 was 'write'\n`;
    assert.deepEqual(await example('embedded.ts', embedded), {
      code: 0,
      stdout: `run number 1\n${rest(3)}`,
      stderr: '',
    });
    assert.deepEqual(await example('embedded.ts', embedded), {
      code: 0,
      stdout: `run number 2\n${rest(7)}`,
      stderr: '',
    });

    const once = await example('simulated-process.ts', '7');
    assert.match(once.stdout, /^5 squared is 25, at .* ms\nasked \d+ times; seed 7 will always do that\n$/m);
    assert.deepEqual(await example('simulated-process.ts', '7'), once);

    // Searching the seeds and shrinking the failure take a minute, so they run only if a change has shifted the failing seed.
    const known = await example('simulated-service.ts', 'careless', '30');
    const careless = known.code === 0 ? await example('simulated-service.ts', 'careless') : known;
    const failure = /a number was given out twice.*\nto reproduce: simulate\({seed: (\d+)[^}]*}, …\)\n/s;
    const [, seed] = failure.exec(careless.stderr) ?? assert.fail(careless.stderr);
    const fenced = await example('simulated-service.ts', 'fenced', seed);
    assert.match(fenced.stdout, /^[1-9]\d* numbers, none of them twice\n$/);

    const printed = async (name: string, ...typed: string[]): Promise<string> => {
      const { code, stdout, stderr } = await example(name, ...typed);
      assert.deepEqual({ code, stderr }, { code: 0, stderr: '' }, name);
      return stdout;
    };
    const feed = join(directory, 'feed');
    assert.equal(await printed('change-feed.ts', feed), '0 so far\n42 now\n');
    assert.equal(await printed('change-feed.ts', feed), '42 so far\n84 now\n');
    assert.equal(
      await printed('queue.ts', join(directory, 'queue')),
      'sending to ada\nsending to grace\nfailed after 3 attempts: nobody: no such address\n',
    );
    assert.equal(
      await printed('sessions.ts', join(directory, 'sessions')),
      "sessions/1 is ada's\nsessions/2 is grace's\nsessions/1 has expired\nsessions/2 has expired\n",
    );

    const cluster = await TestCluster.start(3);
    try {
      assert.equal(await printed('cron.ts', cluster.endpoints.join(',')), 'run 1\nrun 2\nrun 3\n');
      const { code, stdout } = await example('cluster.ts', cluster.endpoints.join(','));
      assert.equal(code, 0);
      assert.match(
        stdout,
        /^first attempt: acquired\nsecond attempt: held by process \d+\nreleased; 3 members, led by [abc]\n$/,
      );
    } finally {
      await cluster.close();
    }
    const nobody = await example('cluster.ts', '127.0.0.1:1');
    assert.equal(nobody.code, 1);
    assert.match(nobody.stderr, /^not now: not executed/);
  });

  it('coterie up stops its cluster when it exits, and resumes with the same data', async () => {
    const port = await portForUp();
    const typed = [MAIN, 'up', '--client-port', String(port), '--data', join(directory, 'up')];
    const second = `127.0.0.1:${port + 10_000}`;

    let up = new Program(process.execPath, [...typed, '--json']);
    const members = await Promise.all(['a', 'b', 'c'].map((name) => up.line(new RegExp(`"serving","name":"${name}"`))));
    const pids = members.map((line) => (JSON.parse(line) as { pid: number }).pid);
    assert.match(await up.line(/"ready"/), /^\{"event":"ready","leader":"[abc]","failuresSurvived":1\}$/);
    const put = await coterie(['put', 'k', 'v', '--endpoints', second]);
    assert.deepEqual({ ...put, stdout: '' }, { code: 0, stdout: '', stderr: '' });
    process.kill(pids[2] ?? 0, 'SIGKILL');
    assert.match(await up.line(/"exited"/), /"name":"c","pid":\d+,"code":null,"signal":"SIGKILL"\}$/);
    await up.end('SIGKILL');
    for (const pid of pids) await gone(pid);

    const calls = port + 2;
    const keyFile = join(directory, 'key of all');
    await writeFile(keyFile, 'a secret of them all');
    up = new Program(process.execPath, [
      ...typed,
      '--request-reply',
      `${calls}`,
      '--request-reply-key',
      keyFile,
      '--advertise',
      'db1.example',
    ]);
    const [peers, calledAt] = [port + 10_001, `127.0.0.1:${calls + 10_000}`];
    assert.equal(
      await up.line(/^b:/),
      `b: pid ${await up.pidOf('b')}, clients on ${second}, peers on 127.0.0.1:${peers}, request-reply on ${calledAt}`,
    );
    await up.line(/^ready: leader [abc]$/);
    const list = () => coterie(['member', 'list', '--json', '--endpoints', second]);
    await until(
      async () => (await list()).stdout.includes('"clientAddress":"db1.example:') || undefined,
      () => 'no member has announced its address',
    );
    const called = await coterie(['call', 'get', 'k', '--server', calledAt, '--key', keyFile]);
    assert.deepEqual(called, { code: 0, stdout: 'v\n', stderr: '' });
    const [typedPut, typedGet] = [await up.line(/put greeting/), await up.line(/coterie get greeting/)];
    assert.match((await shell(typedPut)).stdout, /^revision \d+\n$/);
    // Kill the first member, whether or not it leads. The printed endpoints include the other members too.
    process.kill(await up.pidOf('a'), 'SIGKILL');
    await up.line(/^a: pid \d+ exited on SIGKILL; to restart it:$/);
    assert.match(
      await up.line(/ serve --name a/),
      /serve --name a --data .*up\/a --client .* --peer .* --cluster a=.* --request-reply \d+ --request-reply-key '.*' --advertise db1\.example$/,
    );
    assert.deepEqual(await shell(typedGet), { code: 0, stdout: 'hello\n', stderr: '' });
    const get = await coterie(['get', 'k', '--endpoints', second]);
    assert.deepEqual(get, { code: 0, stdout: 'v\n', stderr: '' });
    assert.equal(await up.interrupt(), 0);
    await gone(await up.pidOf('b'));
  });

  it('coterie up exits with its last member, and prints how to restart the same cluster', async () => {
    const data = join(directory, 'two words');
    const port = String(await portForUp());
    const up = new Program(process.execPath, [MAIN, 'up', '--nodes', '2', '--client-port', port, '--data', data]);
    await up.line(/^ready/);
    await up.line(/^the cluster tolerates no failures: use 3 members to tolerate one$/);
    for (const name of ['a', 'b']) process.kill(await up.pidOf(name), 'SIGKILL');
    assert.equal(await up.ended, 1);
    const again = `up --nodes 2 --client-port ${port} --data '${data}'`;
    assert.match(
      up.complaints,
      new RegExp(`all members have exited; their data is kept. To restart them, run: .* ${again}`),
    );
  });

  it('coterie up exits with a one-line error if a member cannot start', async () => {
    const port = await portForUp();
    const server = createServer();
    await listen(server, port + 10_000);
    const up = await coterie(['up', '--client-port', String(port), '--data', join(directory, 'failing')]);
    await close(server);
    assert.equal(up.code, 1);
    assert.match(
      up.stderr,
      new RegExp(
        `^coterie: member b did not start: cannot listen for clients on 127.0.0.1:${port + 10_000}: the port is in use; .*\\n$`,
      ),
    );
    assert.equal(existsSync(join(directory, 'failing')), false, 'no directory is left of it');
  });
});

function shell(line: string | undefined): ReturnType<typeof execute> {
  assert(line !== undefined && line !== '');
  return execute('sh', ['-c', `cd '${ROOT}' && ${pasted(line)}`]);
}

/** Resolves when a process that is not a child of this one has exited. */
async function gone(pid: number): Promise<void> {
  await until(
    () => !isAlive(pid) || undefined,
    () => `process ${pid} goes on although it should have ended: ${process.kill(pid, 'SIGKILL')}`,
  );
}
