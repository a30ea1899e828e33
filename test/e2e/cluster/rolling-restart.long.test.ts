// Needs its own process: it sets `TestNode.servesCalls`.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from '../../../src/exports/coterie.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { pace } from '../../support/servers/pace.ts';

TestNode.servesCalls = true;

const run = promisify(execFile);

test("a rolling restart under load fails no request from Coterie's client or etcdctl", async (t) => {
  const cluster = await TestCluster.start(3);
  t.after(() => cluster.close());
  await using store = connect(cluster.endpoints);
  let isDone = false;
  let calls = 0;
  const until = async (call: (number: number) => Promise<unknown>): Promise<void> => {
    while (!isDone) {
      calls += 1;
      await call(calls);
      await pace();
    }
  };
  const etcdctl = (...typed: string[]) => run('etcdctl', ['--endpoints', cluster.endpoints.join(','), ...typed]);
  const callers = Promise.all([
    ...Array.from({ length: 8 }, (_, index) => until((number) => store.put(`key ${index}`, String(number)))),
    ...Array.from({ length: 4 }, (_, index) => until(() => store.get(`key ${index}`))),
    until((number) => etcdctl('put', 'by etcdctl', String(number))),
    until(() => etcdctl('get', 'by etcdctl')),
  ]);
  callers.catch(() => {}); // a failure is reported at the end of the test
  const restarted = new Set<string>();
  // Restart the leader first, so that each restart involves a leadership transfer.
  while (restarted.size < cluster.nodes.length) {
    const leader = await cluster.leader();
    const node = restarted.has(leader.name) ? cluster.nodes.find(({ name }) => !restarted.has(name)) : leader;
    assert(node !== undefined);
    assert.equal(await node.stop(), 0, node.complaints);
    await node.start();
    restarted.add(node.name);
  }
  isDone = true;
  await callers;
  t.diagnostic(`${calls} calls, none failed`);
});
