import type { Goal, Invariant, Spec, StepInvariant, World } from '../../kernel/spec.ts';
import { REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Coordinator, type Outcome, Participant } from './two-phase-commit.ts';

const participantsOf = (world: World): readonly Participant[] => world.all(Participant).map(([, each]) => each);
const coordinatorOf = (world: World): Coordinator | undefined => world.all(Coordinator)[0]?.[1];

const isOutcome = (state: string | undefined): boolean => state === 'committed' || state === 'aborted';
const isInDoubt = ({ log }: Participant): boolean => !log.values().every(isOutcome);

/** Agreement: no transaction is committed at one participant and aborted at another. */
const atomic: Invariant = (world) => {
  const participants = world.all(Participant);
  for (const [, { log }] of participants) {
    for (const [number, state] of log) {
      if (state !== 'committed') continue;
      const other = participants.find(([, each]) => each.log.get(number) === 'aborted');
      if (other !== undefined) return `transaction ${number} is committed, and ${other[0]} has aborted it`;
    }
  }
  return null;
};

/** A decision is never reversed. */
const irrevocable: StepInvariant = (before, after) => {
  for (const [at, earlier] of [...before.all(Coordinator), ...before.all(Participant)]) {
    const later = after.process(at);
    if (later === earlier || !(later instanceof Coordinator || later instanceof Participant)) continue;
    for (const [number, state] of earlier.log) {
      if (isOutcome(state) && later.log.get(number) !== state) return `${at} reverses its decision on ${number}`;
    }
  }
  return null;
};

/** Validity: a transaction commits only if every participant has voted yes, and remembers that. */
const commitIsUnanimous: Invariant = (world) => {
  const participants = world.all(Participant);
  for (const [number, state] of coordinatorOf(world)?.log ?? []) {
    if (state !== 'committed') continue;
    const other = participants.find(([, { log }]) => (log.get(number) ?? 'aborted') === 'aborted');
    if (other !== undefined) return `transaction ${number} is committed, but ${other[0]} has not prepared it`;
  }
  return null;
};

/** The coordinator's log has every transaction that a participant knows, and every commit. Recovery relies on both. */
const coordinatorRemembers: Invariant = (world) => {
  const coordinator = coordinatorOf(world);
  if (coordinator === undefined) return null;
  for (const [at, { log }] of world.all(Participant)) {
    for (const [number, state] of log) {
      const logged = coordinator.log.get(number);
      if (logged !== undefined && (state !== 'committed' || logged === 'committed')) continue;
      return `${at} has ${state} transaction ${number}, but the coordinator has logged ${logged ?? 'nothing'}`;
    }
  }
  return null;
};

/** The coordinator runs no transaction that was not requested. */
const onlyRequested: Invariant = (world) => {
  const coordinator = coordinatorOf(world);
  if (coordinator === undefined || coordinator.log.size <= coordinator.transactions) return null;
  return `transaction ${coordinator.log.size} was never requested`;
};

/** All participants are up, and have the same outcome for some transaction. */
const allHave =
  (outcome: Outcome): Goal =>
  (world) => {
    const coordinator = coordinatorOf(world);
    const participants = participantsOf(world);
    if (participants.length !== coordinator?.participants.length) return false;
    return coordinator.log.keys().some((number) => participants.every(({ log }) => log.get(number) === outcome));
  };

/** The protocol's known weakness: the coordinator is down, and every running participant must wait for it. */
const blocked: Goal = (world) => {
  const participants = participantsOf(world);
  return coordinatorOf(world) === undefined && participants.length > 0 && participants.every(isInDoubt);
};

/** Termination: once all nodes have recovered, every transaction is decided and no participant is in doubt. */
const settled: Goal = (world) => {
  const coordinator = coordinatorOf(world);
  return (
    coordinator !== undefined &&
    isOutcome(coordinator.log.get(coordinator.transactions)) &&
    coordinator.participants.every((at) => world.process(at) !== undefined) &&
    !participantsOf(world).some(isInDoubt)
  );
};

/** Agreement alone. The mistake uses it, so that its counterexample runs until the participants disagree. */
export const atomicity: Spec = { invariants: { atomic } };

/** Without failures, the coordinator does not abort a transaction for which all vote yes. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Coordinator, () => ({
  'votes are late': REPLY_MS,
}));

/** The goal `committed` rules out the trivial solution, which always aborts. */
export const spec: Spec = {
  invariants: { atomic, commitIsUnanimous, coordinatorRemembers, onlyRequested, timeoutsAreLongEnough },
  steps: { irrevocable },
  goals: { committed: allHave('committed'), aborted: allHave('aborted'), blocked },
  eventually: { settled },
};
