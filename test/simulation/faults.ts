/** Runs a scenario on a simulated deployment, in which requests, members and links fail for a while. */
import type { Store } from '../../src/exports/coterie.ts';
import { Random } from '../../src/kernel/random.ts';
import { Deployment, type Topology } from '../service-levels/deployment.ts';
import { seedCount } from '../support/seeds.ts';
import { REQUEST_FAULTS, RequestFaults } from './queue/request-faults.ts';

const { SEED } = process.env;
export const SEEDS: readonly number[] =
  SEED === undefined ? Array.from({ length: seedCount(1, 100) }, (_, index) => index + 1) : [Number(SEED)];

export interface FaultyRun {
  readonly deployment: Deployment;
  readonly random: Random;
  /** A client whose requests get no injected request faults. */
  readonly observer: Store;
  /**
   * Injects faults, and resolves when they have ended and all members are up. Delayed requests may still arrive.
   * @param otherFaults  further faults, which alternate with crashes and partitions
   */
  injectFaults(durationMs: number, otherFaults?: readonly (() => Promise<unknown>)[]): Promise<void>;
  /** Resolves when all delayed requests that their callers have abandoned have arrived. */
  lateRequests(): Promise<unknown>;
}

/** @param testFile  the file that replays a failure, below `test/simulation` */
export async function runWithFaults(
  testFile: string,
  topology: Topology,
  seed: number,
  scenario: (run: FaultyRun) => Promise<void>,
): Promise<void> {
  const random = new Random(`${testFile}/${seed}`);
  using requests = new RequestFaults(random, REQUEST_FAULTS, 0);
  try {
    await Deployment.run(topology, seed, (deployment) => {
      const observer = deployment.addInstance().store;
      const { clock } = observer;
      requests.exempt = clock;
      const injectFaults = async (durationMs: number, otherFaults = []): Promise<void> => {
        requests.share = random.pick([0.01, 0.03, 0.1]);
        for (const endMs = clock.now() + durationMs; clock.now() < endMs;) {
          await deployment.sleep(random.between(100, 1_000));
          await random.pick([crash, isolate, ...otherFaults])(deployment, random);
        }
        requests.share = 0;
      };
      return scenario({ deployment, random, observer, injectFaults, lateRequests: () => requests.lateRequests });
    });
  } catch (cause) {
    const replay = `SEED=${seed} npm test -- test/simulation/${testFile} --name '${topology}'`;
    throw new Error(`seed ${seed}: ${cause.message}\nto replay: ${replay}`, { cause });
  }
}

async function crash(deployment: Deployment, random: Random): Promise<void> {
  const member = someMember(deployment, random);
  await deployment.kill(member);
  await outage(deployment, random);
  await deployment.restart(member.name);
}

async function isolate(deployment: Deployment, random: Random): Promise<void> {
  const { name } = someMember(deployment, random);
  const heal = deployment.simulation.isolate((node) => node === name);
  await outage(deployment, random);
  heal();
}

/** Picks a random member, with a bias towards the leader. */
function someMember({ leader, members }: Deployment, random: Random) {
  return random.pick([leader, ...members]);
}

function outage(deployment: Deployment, random: Random): Promise<void> {
  return deployment.sleep(random.between(100, 2_000));
}
