/** The cases in which a check may fail. docs/operations/in-service.md lists each under the same name. */
import { Replica } from '../../../src/replication/replica.ts';
import type { Departure, Plan, Refusal, Supervisor } from './supervisor.ts';

/** A little less than the three-second limit, which counts from the last response before the stall. */
const PREDECESSOR_SILENCE_MS = 2_400;

/** Accepted causes of a lost quorum. Each predicate is applied to the absent voters of a group without a majority. */
const LOST_QUORUM: Record<string, (absent: Departure, plan: Plan) => boolean> = {
  'A close gave up': ({ cause }) => cause === 'warned',
  'Several hosts were killed together': ({ cause, isTogether }) => cause === 'killed' && isTogether,
  'One of fewer than three instances was killed': ({ cause }, { instances }) =>
    cause === 'killed' && instances.length < 3,
  'A disk was lost while another voter was gone': ({ cause }) => cause === 'wiped',
};

const REFUSAL: Record<string, (refusal: Refusal) => boolean> = {
  'An old host was silent for three seconds': ({ error, stallMs, isOutdated }) =>
    error.code === 'removed' && isOutdated && stallMs > PREDECESSOR_SILENCE_MS,
  'An old host was restarting': ({ error, isOutdated, hasCrashed }) =>
    error.code === 'removed' && isOutdated && hasCrashed,
  'A new host was silent for a minute': ({ error, stallMs, isSuccessor }) =>
    error.code === 'removed' && isSuccessor && stallMs > 60_000,
};

const NONE_LISTED = 'No host in `cluster` is open';

export const EXCEPTIONS: readonly string[] = [...Object.keys({ ...LOST_QUORUM, ...REFUSAL }), NONE_LISTED];

/** Excuses only a `cluster` whose hosts are all empty or removed. A host that runs a current member must open. */
export function excuseStuckDeploy({ listed, running }: Supervisor): string | null {
  const removed = running.flatMap(({ member }) => member?.core.learner.membership.removed ?? []);
  return listed.values().every(({ data }) => data === null || removed.includes(data.node)) ? NONE_LISTED : null;
}

export function excuseRefusal(refusal: Refusal): string | null {
  return Object.keys(REFUSAL).find((name) => REFUSAL[name](refusal)) ?? null;
}

export function excuseLostQuorum(supervisor: Supervisor, plan: Plan): string | null {
  const absent = neededVoters(supervisor).flatMap((voter) => supervisor.departures.get(voter) ?? []);
  return Object.keys(LOST_QUORUM).find((name) => absent.some((each) => LOST_QUORUM[name](each, plan))) ?? null;
}

/** Returns the absent voters of the groups in which no majority runs. */
function neededVoters({ running }: Supervisor): string[] {
  const members = running.flatMap(({ member }) => member ?? []);
  const groups = members.flatMap(({ node, core }) => [
    ...node.processes
      .map(node.inspect)
      .flatMap((each) => (each instanceof Replica ? [each.learner.membership.voters] : [])),
    ...core.machine.state.map.groups.values().map(({ replicas, move }) => move?.from ?? replicas),
  ]);
  return groups.flatMap((voters) => {
    const absent = voters.filter((voter) => !members.some(({ name }) => name === voter));
    return 2 * absent.length >= voters.length ? absent : [];
  });
}
