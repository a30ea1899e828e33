/** A rolling upgrade of the real nodes, from the previous release to this checkout. */
import assert from 'node:assert/strict';
import { FORMAT } from '../../src/kernel/version.ts';
import { RELEASE_0_10 } from '../e2e/upgrades/released-data.ts';
import { unpackRelease } from '../releases/archives.ts';
import { MAIN } from '../support/paths.ts';
import { until } from '../support/until.ts';
import type { RealCluster } from './cluster.ts';

const PREVIOUS = RELEASE_0_10;

/** Returns the file of the previous release's `coterie` command. */
export async function previousProgram(): Promise<string> {
  return (await unpackRelease(PREVIOUS.commit)).main;
}

/** Kills an outdated node, and starts it on this checkout. Until then, no node may have a format that the release cannot open. */
export async function upgradeNextNode(cluster: RealCluster, log: (text: string) => void): Promise<void> {
  const [node] = cluster.outdatedNodes;
  assert(node !== undefined, 'a node must be left to upgrade');
  for (const { name, format } of cluster.nodes)
    assert(
      format <= PREVIOUS.shardedFormat,
      `${name} has format ${format}, while ${node.name} runs ${PREVIOUS.version}`,
    );
  log(`upgrade ${node.name} from ${PREVIOUS.version}`);
  await node.kill();
  node.program = MAIN;
  await node.start();
}

export async function awaitRaisedFormat({ nodes }: RealCluster, log: (text: string) => void): Promise<void> {
  await until(
    () => nodes.every(({ format }) => format === FORMAT) || undefined,
    () =>
      `every node must reach format ${FORMAT}: ${nodes.map(({ name, format }) => `${name} has ${format}`).join(', ')}`,
  );
  log(`every node is upgraded, and has format ${FORMAT}`);
}
