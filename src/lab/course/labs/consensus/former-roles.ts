/** Runs in which a server leads for the second time, with whatever it has kept in memory from the first. */
import { runWhileBusy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { READER, writePastCheckpoint } from './handover.ts';
import {
  ELECTION_MS,
  HEARTBEAT_MS,
  perform,
  recover,
  runUntilProposed,
  THREE,
  trioFrom,
  WRITERS,
  warmUp,
} from './steps.ts';

/** Only c1 uses this key, so no later write and no snapshot overwrites it. */
const OWN_KEY = 'own';
const VALUE = 'once;';

/** A leader is deposed with a write that no other server has. It catches up, and leads again before the client retries. */
function leadAgain(catchesUpBy: 'entries' | 'snapshot'): LabTest['run'] {
  return (cluster) => {
    const first = warmUp(cluster, THREE);
    cluster.isolate(first, 'c1');
    cluster.begin('c1', kv.append(OWN_KEY, VALUE));
    runUntilProposed(cluster, VALUE);
    cluster.isolate('c1');
    const [, partner, other] = trioFrom(cluster, first);
    perform(cluster, READER, kv.append('x', 'new;'));
    if (catchesUpBy === 'snapshot') writePastCheckpoint(cluster, partner, WRITERS);

    // Only the first leader and its partner get the next write, so the other server cannot win an election in Raft.
    cluster.crash(other);
    cluster.heal();
    cluster.isolate('c1');
    cluster.holdTimers(first);
    cluster.begin(READER, kv.append('x', 'rejoined;'));
    runWhileBusy(cluster, [READER], 2 * ELECTION_MS);
    cluster.releaseTimers(first);
    perform(cluster, READER, kv.get('x'));
    cluster.runFor(HEARTBEAT_MS);
    cluster.crash(partner);
    restartAsFollower(cluster, other);

    cluster.heal();
    perform(cluster, 'c1', kv.get(OWN_KEY));
    recover(cluster, THREE);
  };
}

/** Without its timers, a server does not campaign. */
function restartAsFollower(cluster: Cluster, server: string): void {
  cluster.holdTimers(server);
  cluster.restart(server);
  cluster.begin(READER, kv.get('x'));
  runWhileBusy(cluster, [READER], 2 * ELECTION_MS);
  cluster.releaseTimers(server);
}

export const SECOND_LEADERSHIPS: readonly LabTest['run'][] = [leadAgain('entries'), leadAgain('snapshot')];
