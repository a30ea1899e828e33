/**
 * Searches from states that a simulation prepares. A failure detector may need any number of timer events, so the
 * simulation lets the view service decide, and the search explores how the other nodes learn of it.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { linksBetween } from '../../../../runtimes/sim/faults.ts';
import { sampleMessages, sentBy } from '../../adversary.ts';
import type { Cluster, SearchOptions } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import { DETECTION_MS, type Deployment, type Roles, type Scenario, TWO_SERVERS, VIEW_SERVICE } from './deployment.ts';
import { loseBackup } from './old-messages.ts';

/** A message with this delay never arrives in the simulation, so it is in flight when the search starts. */
const AN_HOUR_MS = 3_600_000;
const BUDGET = { states: 4_000, walks: 150 };

/** Delivers every message, except between these nodes and the view service. */
function withoutViews(...nodes: readonly NodeId[]): NonNullable<SearchOptions['delivers']> {
  return (from, to) => !(from === VIEW_SERVICE && nodes.includes(to)) && !(to === VIEW_SERVICE && nodes.includes(from));
}

/** Lets the view service promote the backup, while neither server learns of it. */
function promoteUnnoticed(cluster: Cluster, deployment: Deployment, { primary, backup }: Roles): void {
  deployment.cutOff(primary, 'c1', 'c2');
  cluster.cut([[VIEW_SERVICE, backup]]);
  deployment.awaitNewPrimary(primary);
}

/** Searches from the moment at which a replaced primary may get the views and acknowledgements of its earlier views. */
function searchEarlierViews(cluster: Cluster, deployment: Deployment): void {
  loseBackup(cluster, deployment);
  cluster.heal();
  const { primary, backup } = deployment.settleWithBackup();
  const old = sampleMessages(cluster.messages.filter(sentBy([VIEW_SERVICE, backup], [primary])));
  cluster.isolate(primary, 'c1');
  deployment.settle([primary]);
  deployment.perform('c2', kv.append('x', 'new;'));
  cluster.redeliver(old, AN_HOUR_MS);
  const delivers = (_: NodeId, to: NodeId): boolean => to === primary || to === 'c1';
  cluster.search({ requests: { c1: [kv.get('x')] }, delivers, states: 1_000, walks: 30 });
}

export const SEARCHES: readonly Scenario[] = [
  {
    name: 'search-view-change',
    description: 'Model checks clients of the old and the new primary, from the moment at which the view changes.',
    points: 5,
    servers: TWO_SERVERS,
    run(cluster, deployment) {
      const roles = deployment.start(['c1', 'c2']);
      promoteUnnoticed(cluster, deployment, roles);
      const options = {
        ...BUDGET,
        timers: 3,
        timersAt: [roles.backup, 'c3'],
        delivers: withoutViews(roles.primary, 'c1', 'c2'),
      };
      const [a, b, read] = [kv.append('x', 'a'), kv.append('x', 'b'), kv.get('x')];
      cluster.search({ ...options, requests: { c1: [read, a], c3: [b] } });
      cluster.search({ ...options, requests: { c1: [a], c2: [b], c3: [read] }, duplicates: 1 });
    },
  },
  {
    name: 'search-restart',
    description: 'Model checks up to 2 crashes and restarts, while old heartbeats and views are in flight.',
    points: 5,
    servers: TWO_SERVERS,
    run(cluster, deployment) {
      const keepInFlight = (forMs: number): void => {
        deployment.delay(linksBetween(TWO_SERVERS, [VIEW_SERVICE]), forMs, AN_HOUR_MS);
        cluster.runFor(forMs);
      };
      keepInFlight(10);
      deployment.start();
      keepInFlight(100);
      const requests = { c1: [kv.get('x')], c2: [kv.append('x', 'a')] };
      const options = { ...BUDGET, requests, crashing: TWO_SERVERS };
      cluster.search({ ...options, crashes: 1, timers: 1 });
      cluster.search({ ...options, crashes: 2, timers: 4 });
    },
  },
  {
    name: 'search-old-messages',
    description:
      'Model checks a failover while an old state transfer and write, or old views and answers, are in flight.',
    points: 5,
    seeds: 2,
    servers: TWO_SERVERS,
    run(cluster, deployment) {
      if (cluster.seed === 2) return searchEarlierViews(cluster, deployment);
      const { backup } = deployment.start(['c1', 'c2']);
      deployment.delay(deployment.linksBetweenServers, DETECTION_MS, AN_HOUR_MS);
      cluster.begin('c1', kv.put('x', 'a'));
      cluster.runFor(20);
      cluster.crash(backup);
      cluster.restart(backup);
      cluster.runFor(DETECTION_MS);
      deployment.perform('c1', kv.put('x', 'b'));
      const roles = deployment.settleWithBackup();
      promoteUnnoticed(cluster, deployment, roles);
      cluster.search({
        ...BUDGET,
        requests: { c3: [kv.get('x'), kv.append('x', 'c')] },
        timers: 3,
        timersAt: [roles.backup, 'c3'],
        delivers: withoutViews(roles.primary, 'c1', 'c2'),
      });
    },
  },
];
