import type { Goal, Invariant, Spec, World } from '../../kernel/spec.ts';
import { REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Acceptor, Proposer, type Vote } from './paxos.ts';

const proposersOf = (world: World): Proposer[] => world.all(Proposer).map(([, proposer]) => proposer);
const areAllUp = (proposers: readonly Proposer[]): boolean => proposers.length === proposers[0]?.proposers;
const hasPromises = ({ promises, acceptors }: Proposer): boolean => promises.size > acceptors.length / 2;
const reportedVotes = ({ promises }: Proposer): Vote[] => [...promises.values()].filter((vote) => vote !== null);

const agreement: Invariant = (world) => {
  const chosen = new Set(proposersOf(world).flatMap((each) => each.chosen ?? []));
  return chosen.size > 1 ? `both are chosen: ${[...chosen].join(' and ')}` : null;
};

/** Only a proposed value is chosen. The inputs of proposers that are down cannot be seen. */
const validity: Invariant = (world) => {
  const proposers = proposersOf(world);
  if (!areAllUp(proposers)) return null;
  const invalid = proposers.find(({ chosen }) => chosen !== null && !proposers.some(({ input }) => input === chosen));
  return invalid === undefined ? null : `${invalid.chosen} is chosen, but nobody proposed it`;
};

/** Condition B1 of the paper: ballots are unique. So no acceptor has seen a ballot that its proposer may still start. */
const ballotsAreUnique: Invariant = (world) => {
  const acceptors = world.all(Acceptor);
  for (const [at, { ballot, proposers }] of world.all(Proposer)) {
    const seen = acceptors.find(
      ([, { promised }]) => promised > Math.max(ballot, 0) && (promised - ballot) % proposers === 0,
    );
    if (seen !== undefined) return `${at} would start ballot ${seen[1].promised} a second time`;
  }
  return null;
};

/** A proposer relies only on promises and votes that the acceptors remember, even after a crash. */
const acceptorsRemember: Invariant = (world) => {
  const acceptors = world.all(Acceptor);
  for (const { ballot, promises, accepted } of proposersOf(world)) {
    for (const [at, { promised, vote }] of acceptors) {
      if (promises.has(at) && promised < ballot) return `${at} has no record of its promise for ballot ${ballot}`;
      if (accepted.has(at) && (vote?.ballot ?? 0) < ballot)
        return `${at} has no record of its vote in ballot ${ballot}`;
    }
  }
  return null;
};

/** A proposer learns a value only when a majority has voted in its ballot, or in a later one since. */
const chosenByMajority: Invariant = (world) => {
  for (const { ballot, chosen, acceptors } of proposersOf(world)) {
    if (chosen === null) continue;
    const others = world.all(Acceptor).filter(([, { vote }]) => (vote?.ballot ?? 0) < ballot);
    if (2 * others.length >= acceptors.length) return `${chosen} is chosen in ballot ${ballot} without a majority`;
  }
  return null;
};

/** Condition B3: a ballot's value is that of the latest earlier vote in its quorum, if there is such a vote. */
const latestVoteIsAdopted: Invariant = (world) => {
  for (const proposer of proposersOf(world).filter(hasPromises)) {
    const [latest] = reportedVotes(proposer).sort((a, b) => b.ballot - a.ballot);
    if (latest === undefined || latest.value === proposer.value) continue;
    return `ballot ${proposer.ballot} proposes ${proposer.value}, but the latest vote of its quorum is for ${latest.value}`;
  }
  return null;
};

/** A ballot has one value. Once that value is chosen, all later ballots have it too (P2a in "Paxos Made Simple"). */
const votesMatchProposals: Invariant = (world) => {
  const acceptors = world.all(Acceptor);
  for (const { ballot, value, chosen } of proposersOf(world)) {
    for (const [at, { vote }] of acceptors) {
      if (vote === null || vote.value === value) continue;
      if (vote.ballot === ballot || (vote.ballot > ballot && chosen !== null)) {
        return `${at} votes for ${vote.value} in ballot ${vote.ballot}, but ballot ${ballot} has ${value}`;
      }
    }
  }
  return null;
};

const chosen: Goal = (world) => {
  const proposers = proposersOf(world);
  return areAllUp(proposers) && proposers.every((each) => each.chosen !== null);
};

const valueAdopted: Goal = (world) =>
  proposersOf(world).some((each) => each.chosen !== null && each.chosen !== each.input);

/** A quorum reports votes for different values. This takes three ballots, and is the only case that tests B3 fully. */
export const conflictingVotes: Goal = (world) =>
  proposersOf(world).some(
    (each) => hasPromises(each) && new Set(reportedVotes(each).map(({ value }) => value)).size > 1,
  );

/** The consensus problem alone. The mistakes use it, so that their counterexamples run until two values are chosen. */
export const consensus: Spec = { invariants: { agreement, validity }, goals: { chosen } };

/** A proposer that gives up a ballot before both phases can end may never get a value chosen. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Proposer, () => ({ again: 2 * REPLY_MS }));

/** Consensus, and the invariants of the paper's proof, which fail many steps before agreement does. */
export const spec: Spec = {
  invariants: {
    agreement,
    validity,
    ballotsAreUnique,
    acceptorsRemember,
    latestVoteIsAdopted,
    votesMatchProposals,
    chosenByMajority,
    timeoutsAreLongEnough,
  },
  goals: { chosen, valueAdopted },
};

/** Termination depends on random timeouts (see `paxos/duel`), so only the simulator can require it when messages are late. */
export const simulatedSpec: Spec = {
  ...spec,
  goals: { valueAdopted, conflictingVotes },
  eventually: { chosen },
};

const BALLOTS_PER_PROPOSER_MAX = 6;

/** Termination when timeouts are accurate. The bound turns an endless series of ballots into a short counterexample. */
export const timelySpec: Spec = {
  invariants: {
    ...spec.invariants,
    fewBallotsSuffice: (world) => {
      const stuck = world.all(Proposer).find(([, each]) => each.ballot > BALLOTS_PER_PROPOSER_MAX * each.proposers);
      return stuck === undefined ? null : `${stuck[0]} has started ballot ${stuck[1].ballot}, and has learned no value`;
    },
  },
  eventually: { chosen },
};
