/** The view service alone, and then one client. Heartbeats are the solution's own, so its servers run from the start. */
import { kv } from '../../key-value.ts';
import { type Scenario, TWO_SERVERS } from './deployment.ts';

export const FIRST_STEPS: readonly Omit<Scenario, 'points'>[] = [
  {
    name: 'first-view',
    description: 'Two servers boot. The view gets a primary and a backup, and keeps them. No client is needed.',
    servers: TWO_SERVERS,
    run(_cluster, deployment) {
      const roles = deployment.settleWithBackup();
      deployment.settle();
      deployment.requireRoles(roles);
    },
  },
  {
    name: 'view-replaces-backup',
    description: 'The backup crashes, and the spare replaces it. That one crashes too, and the view has no backup.',
    run(cluster, deployment) {
      const { primary, backup, spares } = deployment.settleWithBackup();
      for (const server of [backup, ...spares]) {
        cluster.crash(server);
        deployment.settle();
        deployment.requireRoles({ primary });
      }
    },
  },
  {
    name: 'view-promotes-backup',
    description: 'The primary crashes, and the backup takes over. The former primary restarts as a spare.',
    run(cluster, deployment) {
      const { primary, backup } = deployment.settleWithBackup();
      cluster.crash(primary);
      const roles = deployment.settleWithBackup();
      deployment.requireRoles({ primary: backup });
      cluster.restart(primary);
      deployment.settle();
      deployment.requireRoles(roles);
    },
  },
  {
    name: 'first-reply',
    description: 'When there is a view, one client puts a value and gets it. The backup need not have it yet.',
    run(_cluster, deployment) {
      deployment.settleWithBackup();
      deployment.perform('c1', kv.put('x', 'a'));
      deployment.perform('c1', kv.get('x'));
    },
  },
  {
    name: 'first-failover',
    description: 'One client puts a value. The primary crashes, and the client gets the value from the former backup.',
    servers: TWO_SERVERS,
    run(cluster, deployment) {
      const { primary } = deployment.settleWithBackup();
      deployment.perform('c1', kv.put('x', 'a'));
      cluster.crash(primary);
      deployment.settle();
      deployment.perform('c1', kv.get('x'));
    },
  },
];
