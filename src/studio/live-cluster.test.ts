import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawLogs } from '../protocols/raft/picture.ts';
import { LIFETIME_MS, LiveCluster, SERVERS } from './live-cluster.ts';

test('the cluster starts with a leader, elects another after a crash, and goes on writing', () => {
  const cluster = new LiveCluster();
  const { leader = '', writes } = cluster;
  assert.ok(SERVERS.includes(leader) && writes > 0);
  cluster.toggle(leader);
  assert.deepEqual([cluster.leader, cluster.down], [undefined, [leader]]);
  cluster.advance(5_000);
  assert.ok(cluster.leader !== undefined && cluster.writes > writes + 1);
  cluster.toggle(leader);
  cluster.advance(3_000);
  assert.ok((cluster.server(leader)?.commitIndex ?? 0) > writes + 2);
});

test("a crashed server's log stays in the picture while the others move on, and is the log that it recovers", () => {
  const cluster = new LiveCluster();
  const { leader = '' } = cluster;
  const length = cluster.server(leader)?.log.length;
  cluster.toggle(leader);
  cluster.advance(15_000);
  const { shapes } = drawLogs(cluster.world, 6, cluster.crashed);
  assert.equal(shapes.filter((shape) => shape.type === 'rect' && shape.dashed).length, 2);
  assert.ok(shapes.some((shape) => shape.type === 'text' && shape.text === String(length)));
  cluster.toggle(leader);
  assert.deepEqual([cluster.server(leader)?.log.length, cluster.crashed.size], [length, 0]);
});

test('the cluster starts over at the end of its lifetime, so that its logs stay bounded', () => {
  const cluster = new LiveCluster();
  const { writes } = cluster;
  cluster.advance(2_000);
  assert.ok(cluster.writes > writes);
  for (const node of SERVERS) cluster.toggle(node);
  cluster.advance(LIFETIME_MS);
  assert.ok(cluster.flights.length <= 1);
  cluster.advance(0);
  assert.deepEqual([cluster.writes, cluster.down], [writes, []]);
});
