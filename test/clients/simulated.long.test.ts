import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type SimulatedCluster, simulate } from '../../src/exports/testing.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { lacksPackages, TOOLS } from './project.ts';

const SEEDS = { seeds: 6, members: 0, faultsUntilMs: 8_000 } as const;

const program = (name: string): string => join(import.meta.dirname, 'simulated', name);

/**
 * Sends requests of many sizes until fault injection ends, and checks each response. Returns the number of failed
 * requests.
 */
async function callEcho({ healed }: SimulatedCluster): Promise<number> {
  const post = (path: string, body: string): Promise<{ status: number; text: string }> =>
    fetch(`http://web:3000${path}`, {
      ...{ method: 'POST', headers: { 'content-type': 'application/json' }, body },
      signal: AbortSignal.timeout(2_000),
    }).then(async (response) => ({ status: response.status, text: await response.text() }));
  let [isHealed, isServing, failures] = [false, false, 0];
  void healed().then(() => {
    isHealed = true;
  });
  for (let id = 0; !isServing; id += 1) {
    const text = 'é€'.repeat((id % 4) * 5_000);
    // Even after the faults, a request can fail on a stale connection left by a crash.
    const isAfterFaults = isHealed;
    const answer = await post(`/echo/${id}`, JSON.stringify({ text })).catch(() => null);
    isServing = isAfterFaults && answer !== null;
    if (answer === null) failures += 1;
    else assert.deepEqual([answer.status, JSON.parse(answer.text)], [200, { id: `${id}`, text }]);
    await sleep(400);
  }
  assert.equal((await post('/echo/malformed', '{')).status, 400);
  assert.equal((await post('/absent', '{}')).status, 404);
  return failures;
}

describe('an unchanged program under random faults', { skip: lacksPackages }, () => {
  it('an unmodified Express server works under random faults', async () => {
    let failures = 0;
    await simulate(SEEDS, async (cluster) => {
      await cluster.start('web', program('express.js'), { port: 3000 });
      failures += await callEcho(cluster);
    });
    assert.ok(failures > 0, 'no fault has hit a request');
  });

  it("an unmodified Fastify server works under random faults, and logs to its simulated machine's output", async () => {
    let failures = 0;
    await simulate(SEEDS, async (cluster) => {
      await cluster.start('web', program('fastify.js'), { port: 3000 });
      failures += await callEcho(cluster);
      await sleep(100);
      const { hostname, msg, res } = JSON.parse(cluster.output('web').at(-1)?.text ?? '');
      assert.deepEqual([hostname, msg, res], ['web', 'request completed', { statusCode: 404 }]);
    });
    assert.ok(failures > 0, 'no fault has hit a request');
  });

  it('an unmodified ws client exchanges compressed messages and reconnects under random faults', async () => {
    let errors = 0;
    await simulate(SEEDS, async ({ start, healed, output }) => {
      await start('server', program('ws-server.js'), { port: 3000 });
      await start('client', program('ws-client.js'));
      await healed();
      const echoes = (): number => output('client').filter(({ text }) => text === 'echoed').length;
      for (const goal = echoes() + 4; echoes() < goal;) await sleep(1_000);
      errors += output('client').length - echoes();
    });
    assert.ok(errors > 0, 'no fault has hit a connection');
  });
});

describe('liferaft 1.0.0', { skip: lacksPackages }, () => {
  const NODES = ['n1', 'n2', 'n3'];
  const directory = temporaryDirectory();

  /** Raft's state machine safety: no two nodes commit different commands at the same position. */
  async function commitsOneLog({ start, healed, output }: SimulatedCluster): Promise<void> {
    for (const node of NODES) {
      const { exited } = await start(node, program('liferaft.js'), { env: { NODES: NODES.join() } });
      exited.catch(() => {}); // a node that exits cannot violate safety
    }
    await healed();
    await sleep(4_000);
    // liferaft may announce a commit twice, which does not count as a violation.
    const logs = NODES.map((node) => [
      ...new Set(output(node).flatMap(({ stream, text }) => (stream === 'stdout' ? [text] : []))),
    ]);
    const longest = logs.reduce((first, second) => (second.length > first.length ? second : first));
    if (logs.some((log) => log.some((command, index) => command !== longest[index]))) {
      const lines = logs.map((log, index) => `${NODES[index]}: ${log.join(' ')}`);
      throw new Error(['the nodes have committed different logs', ...lines].join('\n'));
    }
  }

  it('the installed liferaft is version 1.0.0', () => {
    assert.equal(JSON.parse(readFileSync(join(TOOLS, 'liferaft/package.json'), 'utf8')).version, '1.0.0');
  });

  it('all liferaft nodes commit the same log without faults', async () => {
    await simulate({ seeds: 3, members: 0, faults: [] }, async (cluster) => {
      await commitsOneLog(cluster);
      for (const node of NODES) assert.ok(cluster.output(node).length >= 2, `${node} has not committed`);
    });
  });

  // Raft refuses a vote to a candidate whose log is behind (section 5.4.1 of the paper). liferaft refuses it only if both
  // the last index and the last term are lower, so a node that was cut off can win, and overwrite committed entries.
  it('liferaft commits diverging logs after only a few partitions', async () => {
    const trace = join(directory, 'run.trace');
    const options = { members: 0, faultKinds: ['partitions'], faultsUntilMs: 8_000, trace } as const;
    const story = await simulate(options, commitsOneLog).then(() => 'every seed passed', String);
    assert.match(story, /seed \d+, after [\d.]+ ms: .*the nodes have committed different logs\n/);
    assert.match(story, /faults that matter \([123] of \d+\):\n {2}at .*: partition /);
    assert.match(story, /\nn1:\n.* udp .*\nn2:\n.* udp .*\nn3:\n/s);
    assert.match(story, /to view: .*\nto reproduce: simulate\(/);
  });
});
