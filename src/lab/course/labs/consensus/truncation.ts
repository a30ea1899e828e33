/** The tests of snapshots. The limit on state forces every solution to truncate its log during `writeMuch`. */
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { reboot } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { inTurn, repeated } from '../cases.ts';
import { TRUNCATION_POINTS } from './fault-scenarios.ts';
import { SECOND_LEADERSHIPS } from './former-roles.ts';
import { writePastCheckpoint } from './handover.ts';
import {
  ELECTION_MS,
  MANY_WRITES_STEPS_MAX,
  nodesWith,
  perform,
  REPLY_WITHIN_MS,
  recover,
  THREE,
  trioFrom,
  WRITERS,
  warmUp,
} from './steps.ts';

const BYTES_MAX = 50_000;
const VALUE_LENGTH = 200;
const ROUNDS = 5;
const WRITES_PER_ROUND = 20;

/** Overwrites one key 300 times, with values that add up to more than `BYTES_MAX`. */
function writeMuch(cluster: Cluster, afterRound: () => void = () => {}): void {
  const digit = (): string => cluster.random.integer(36).toString(36);
  const write = () => kv.put('z', Array.from({ length: VALUE_LENGTH }, digit).join(''));
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const client of WRITERS) {
      for (let count = 0; count < WRITES_PER_ROUND; count += 1) cluster.begin(client, write());
    }
    cluster.finish(REPLY_WITHIN_MS, WRITERS);
    afterRound();
  }
}

function loseReply(cluster: Cluster): void {
  const [first, second, behind] = trioFrom(cluster, warmUp(cluster, THREE));
  if (cluster.seed > 1) cluster.crash(behind);
  cluster.cut(oneWay({ from: THREE, to: ['c1'] }));
  cluster.begin('c1', kv.append('x', 'once;'));
  cluster.runFor(ELECTION_MS);
  cluster.isolate('c1');
  perform(cluster, 'c2', kv.append('x', 'later;'));
  if (cluster.seed === 1) {
    writeMuch(cluster);
    reboot(cluster, ...THREE);
  } else {
    for (let count = 0; count < 2; count += 1) writePastCheckpoint(cluster, first, WRITERS);
    cluster.crash(second);
    cluster.restart(behind);
    perform(cluster, 'c2', kv.append('y', 'caught-up;'));
    // Only the server that was behind has that write, so it answers the retry.
    cluster.crash(first);
    if (cluster.seed === 3) reboot(cluster, behind);
    cluster.runFor(ELECTION_MS);
    cluster.restart(second);
    cluster.heal();
    cluster.finish(REPLY_WITHIN_MS);
  }
  recover(cluster, THREE);
}

export const truncationTests: readonly LabTest[] = [
  {
    name: 'bounded-state',
    description: 'During 600 writes, half of them with one server down, no state or disk exceeds 50,000 bytes.',
    points: 5,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    run(cluster) {
      const measure = (): void => {
        for (const node of [...THREE, ...WRITERS].filter((each) => cluster.isUp(each))) {
          cluster.requireAtMost('bytes of state', cluster.stateBytes(node), BYTES_MAX);
          cluster.requireAtMost('bytes on disk', cluster.diskBytes(node), BYTES_MAX);
        }
      };
      writeMuch(cluster, measure);
      cluster.crash(warmUp(cluster, THREE));
      writeMuch(cluster, measure);
    },
  },
  {
    name: 'catch-up',
    description:
      'A server misses 300 writes. Then it is needed for a majority, restarts, and is needed again. Has fault points.',
    points: 4,
    faultPoints: TRUNCATION_POINTS,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [first, second, behind] = trioFrom(cluster, warmUp(cluster, THREE));
      cluster.crash(behind);
      perform(cluster, 'c1', kv.append('x', 'missed;'));
      writeMuch(cluster);
      cluster.crash(first);
      cluster.restart(behind);
      perform(cluster, 'c1', kv.append('x', 'with-second;'));
      // Of the next majority, only the server that was behind has the latest write.
      cluster.crash(second, behind);
      cluster.restart(behind, first);
      for (const key of ['x', 'y', 'z']) perform(cluster, 'c2', kv.get(key));
      recover(cluster, THREE);
    },
  },
  {
    name: 'retry-after-snapshot',
    description:
      'A reply is lost. The retry arrives after a snapshot, which all servers have loaded or one has received, or when a deposed leader leads again.',
    points: 3,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    ...inTurn([...repeated(3, loseReply), ...SECOND_LEADERSHIPS]),
  },
];
