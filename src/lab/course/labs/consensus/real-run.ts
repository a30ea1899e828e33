import type { Kill, RealCluster, RealRun } from '../../real-run/definition.ts';
import { KEY_VALUE_LOAD } from '../../real-run/key-value-load.ts';
import { CLIENTS, nodesWith, THREE } from './steps.ts';

/** Tests a failover and a recovery from the disks, in turn. */
function nextKill(cluster: RealCluster, index: number): Kill {
  if (index % 2 === 1) return { nodes: THREE, description: 'all servers', staysAvailable: false };
  return { nodes: [cluster.busiest(THREE)], description: 'the busiest server', staysAvailable: true };
}

export const realRun: RealRun = { nodes: nodesWith(THREE), clients: CLIENTS, ...KEY_VALUE_LOAD, nextKill };
