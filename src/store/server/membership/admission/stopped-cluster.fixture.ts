import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePorts } from '../../../../../test/support/ports.ts';
import { PATIENCE_MS, until } from '../../../../../test/support/until.ts';
import { put } from '../../../machine/requests.ts';
import type { MemberOptions } from '../../member/options.ts';
import { type HostedMember, startMember } from '../../member/start-member.ts';

export const PATIENT = { timeoutMs: PATIENCE_MS };

export async function write(member: HostedMember): Promise<void> {
  assert.equal((await member.call(put(Uint8Array.of(1), Uint8Array.of(1)), PATIENT)).type, 'put');
}

export async function newAddresses(names = 'abc') {
  const ports = await freePorts(names.length);
  return new Map([...names].map((name, index) => [name, { host: '127.0.0.1', port: ports[index] ?? 0 }]));
}

/** Prepares a cluster of which no member has started yet. */
export async function newCluster(t: TestContext, names = 'abc') {
  const root = await mkdtemp(join(tmpdir(), 'coterie-start-'));
  const cluster = await newAddresses(names);
  const started: HostedMember[] = [];
  t.after(async () => {
    await Promise.all(started.map((member) => member.close()));
    await rm(root, { recursive: true });
  });
  const start = async (name: string, options: Partial<MemberOptions> = {}) => {
    const member = await startMember({ name, cluster, directory: join(root, name), ...options });
    started.push(member);
    return member;
  };
  return { root, cluster, start };
}

/** Founds a cluster of a, b and c in which all members have met, and stops it. */
export async function stoppedCluster(t: TestContext) {
  const { root, cluster, start } = await newCluster(t);
  const members = await Promise.all([...'abc'].map((name) => start(name)));
  const hasMetAll = (member: HostedMember) =>
    member.core.learner.membership.cluster !== '' &&
    [...'abc'].every((peer) => peer === member.name || (member.node.isConnected(peer) && member.hasMet(peer)));
  await until(
    () => members.every(hasMetAll) || undefined,
    () => 'the members do not meet',
  );
  const clusterId = members[0]?.core.learner.membership.cluster ?? '';
  await Promise.all(members.map((member) => member.close()));
  /** Listens at a member's address in its place, until the returned function is called. */
  const listenAs = async (name: string, onConnection: (socket: Socket) => void) => {
    const server = createServer((socket) => onConnection(socket.on('error', () => {}).resume()));
    await once(server.listen(cluster.get(name)), 'listening');
    t.after(() => void server.close());
    return () => void server.close();
  };
  return { root, cluster, clusterId, start, listenAs };
}
