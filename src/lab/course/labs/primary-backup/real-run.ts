import type { Kill, RealCluster, RealRun } from '../../real-run/definition.ts';
import { KEY_VALUE_LOAD } from '../../real-run/key-value-load.ts';
import { CLIENTS, nodesWith, SERVERS, SETTLING_MS, VIEW_SERVICE } from './deployment.ts';

/** A busy machine delays heartbeats, which changes the view and starts the settling time again. */
const SETTLING_ATTEMPTS = 5;

/**
 * The handout requires a solution to survive a crash only once it has settled, so the view must first last for the
 * settling time. The second kill promotes a server that got its state by a transfer, and the third hits a backup.
 */
async function nextKill(cluster: RealCluster, index: number): Promise<Kill> {
  const role = index % 3 === 2 ? 'backup' : 'primary';
  let view = await cluster.query(VIEW_SERVICE, { type: 'view' });
  for (let attempt = 0; attempt < SETTLING_ATTEMPTS; attempt += 1) {
    const before = view;
    await cluster.sleep(SETTLING_MS);
    view = await cluster.query(VIEW_SERVICE, { type: 'view' });
    if (view['number'] === before['number'] && view['primary'] !== null && view['backup'] !== null)
      return { nodes: [String(view[role])], description: `the ${role}`, staysAvailable: true };
  }
  const waited = `in ${(SETTLING_ATTEMPTS * SETTLING_MS) / 1_000} seconds with all servers up`;
  const lasted = `no view with a primary and a backup lasted for ${SETTLING_MS / 1_000} seconds`;
  return cluster.fail('progress', `${waited}, ${lasted}; the latest is ${JSON.stringify(view)}`);
}

export const realRun: RealRun = { nodes: nodesWith(SERVERS), clients: CLIENTS, ...KEY_VALUE_LOAD, nextKill };
