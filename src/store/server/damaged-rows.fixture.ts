import assert from 'node:assert/strict';
import { readFileSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { DurableCluster } from '../../../test/fuzz/admin/cluster.ts';
import { until } from '../../../test/support/until.ts';
import { connect } from '../../exports/coterie.ts';
import { Replica } from '../../replication/replica.ts';
import { enableSharding, LONG_TIMEOUT, type Served } from './served.fixture.ts';

export const NAMES: readonly string[] = ['a', 'b', 'c'];

const clustersByDirectory = new Map<string, DurableCluster>();

/** Starts three members. For each name, the key NAME has had the value `old-of-NAME`, and now has `value-of-NAME`. */
export async function startWithKeys(isSharded: boolean, hashCheckIntervalMs = 0): Promise<DurableCluster> {
  const cluster = await DurableCluster.start(new Map(NAMES.map((name) => [name, name])), { hashCheckIntervalMs });
  for (const name of NAMES) clustersByDirectory.set(cluster.directoryOf(name), cluster);
  if (isSharded) await enableSharding(cluster.running, ['m']);
  await using store = connect(cluster.first.address, LONG_TIMEOUT);
  for (const age of ['old', 'value']) for (const name of NAMES) await store.put(name, `${age}-of-${name}`);
  await flush(cluster);
  return cluster;
}

export function replicasOf({ member: { node } }: Served): [name: string, replica: Replica][] {
  return node.processes.flatMap((name) => {
    const process = node.inspect(name);
    return process instanceof Replica ? [[name, process]] : [];
  });
}

/** Waits until every replica has flushed all that any replica of its group has executed. */
export async function flush({ running }: DurableCluster): Promise<void> {
  for (const [name, slot] of running.flatMap(replicasOf).map(([name, { learner }]) => [name, learner.chosen] as const))
    for (const { member } of running)
      await untilSucceeds(() => {
        member.node.deliver(name, { type: 'settle' });
        const replica = member.node.inspect(name);
        return replica instanceof Replica && replica.learner.lowWater >= slot;
      });
}

/** Flips a bit in `length` bytes from `offset` on, wherever `text` occurs in the database file. The member may be running. */
export async function damage(directory: string, text: string, offset = 0, length = 1): Promise<void> {
  await using file = await open(join(directory, 'storage', 'data.mdb'), 'r+');
  // A running flush could copy the intact page, so the file is changed between flushes, without yielding.
  const running = clustersByDirectory.get(directory)?.running.filter(({ member }) => !member.lifecycle.isClosing) ?? [];
  await untilSucceeds(() => running.flatMap(replicasOf).every(([, { learner }]) => !learner.flushing));
  const bytes = readFileSync(file.fd);
  assert(bytes.includes(text), `${directory} does not hold ${text}`);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
    const flipped = bytes.subarray(at + offset, at + offset + length).map((byte) => byte ^ 1);
    writeSync(file.fd, flipped, 0, length, at + offset);
  }
}

/** Retries until `attempt` returns a truthy value without throwing. */
export function untilSucceeds<T>(attempt: () => T | Promise<T>): Promise<T> {
  let problem: unknown = attempt;
  const once = async (): Promise<T | undefined> => {
    try {
      return (await attempt()) || undefined;
    } catch (error) {
      problem = error;
      return undefined;
    }
  };
  return until(once, () => String(problem));
}
