import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { print } from '../../kernel/data/print.ts';
import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { afterPrefix } from '../../kernel/storage/storage.ts';
import { compareBallots, formatBallot, isSameBallot } from '../ballot.ts';
import { NO_SLOT, type Slot, slotAfter, type Vote } from '../log.ts';
import { everyone, isAcceptQuorum, isMember, isVoter, type Membership } from '../membership/membership.ts';
import type { Entry, Value } from '../messages.ts';
import { Replica } from '../replica.ts';

type Placed = readonly [Address, Replica];

function pairs(world: World): (readonly [Placed, Placed])[] {
  const all = world.all(Replica);
  return all.flatMap((one, index) => all.slice(index + 1).map((other) => [one, other] as const));
}

/** No two replicas have executed different values for the same slot. */
const agreement: Invariant = (world) => {
  for (const [[atA, a], [atB, b]] of pairs(world)) {
    const [logA, logB] = [a.acceptor.log, b.acceptor.log];
    const through = Math.min(a.learner.chosen, b.learner.chosen);
    for (let slot = slotAfter(Math.max(logA.base, logB.base) as Slot); slot <= through; slot = slotAfter(slot)) {
      const [one, other] = [logA.get(slot)?.value, logB.get(slot)?.value];
      if (one === other || equal(one, other)) continue;
      return `slot ${slot} holds ${print(one)} at ${atA} and ${print(other)} at ${atB}`;
    }
  }
  return null;
};

/** At most one value is chosen per slot: no two ballots have a quorum of votes for different values. */
const oneValueChosen: Invariant = (world) => {
  const votes = new Map<Slot, { readonly ballot: string; readonly vote: Vote; readonly voters: Set<string> }[]>();
  const all = world.all(Replica);
  for (const [at, { acceptor }] of all) {
    for (const vote of acceptor.log.votes.values()) {
      const ballots = votes.get(vote.slot) ?? [];
      votes.set(vote.slot, ballots);
      const known = ballots.find(({ vote: { ballot } }) => isSameBallot(ballot, vote.ballot));
      if (known === undefined) {
        ballots.push({ ballot: formatBallot(vote.ballot), vote, voters: new Set([nodeOf(at)]) });
      } else if (!equal(known.vote.value, vote.value)) {
        return `slot ${vote.slot} has two values at ballot ${known.ballot}`;
      } else known.voters.add(nodeOf(at));
    }
  }
  const [first] = all;
  if (first === undefined) return null;
  for (const [slot, ballots] of votes) {
    const chosen = ballots.filter(({ voters }) => isAcceptQuorum(first[1].learner.membership, voters));
    const [one, other] = chosen;
    if (one === undefined || other === undefined || equal(one.vote.value, other.vote.value)) continue;
    return `slot ${slot} is chosen twice: ${print(one.vote)} and ${print(other.vote)}`;
  }
  return null;
};

/** No acceptor has a vote with a ballot above its promise. */
const promisesKept: Invariant = (world) => {
  for (const [at, { acceptor }] of world.all(Replica)) {
    const { promised, log } = acceptor;
    for (const { slot, ballot } of log.votes.values()) {
      if (compareBallots(ballot, promised) <= 0) continue;
      return `${at} voted for slot ${slot} at ${formatBallot(ballot)}, above its promise ${formatBallot(promised)}`;
    }
  }
  return null;
};

/** Each ballot has at most one leader. */
const oneLeaderPerBallot: Invariant = (world) => {
  for (const [[atA, a], [atB, b]] of pairs(world)) {
    const [one, other] = [a.leader.term, b.leader.term];
    if (one === null || other === null || !isSameBallot(one.ballot, other.ballot)) continue;
    return `${atA} and ${atB} both lead at ballot ${formatBallot(one.ballot)}`;
  }
  return null;
};

/** Replicas that have executed the same slots hold the same rows, including rows received in a snapshot. */
const sameRows: Invariant = (world) => {
  for (const [[atA, a], [atB, b]] of pairs(world)) {
    if (!hasState(a) || !hasState(b) || a.learner.chosen !== b.learner.chosen) continue;
    const [one, other] = [rowsOf(a), rowsOf(b)];
    for (let next = one.next(), same = other.next(); !next.done || !same.done; next = one.next(), same = other.next()) {
      if (equal(next.value, same.value)) continue;
      return `after slot ${a.learner.chosen} ${atA} holds ${print(next.value)} where ${atB} holds ${print(same.value)}`;
    }
  }
  return null;
};

/** Returns whether a replica's storage is exactly the state after slot `chosen`. */
function hasState({ catchUp, learner }: Replica): boolean {
  return catchUp.receiving === null && learner.commandsExecuted === null;
}

function rowsOf({ learner: { storage, machine } }: Replica): Iterator<Entry, undefined> {
  return storage.entries(machine.rows, afterPrefix(machine.rows))[Symbol.iterator]();
}

/** A replica that is receiving a snapshot is not the leader. */
const leadsFromState: Invariant = (world) => {
  const leading = world.all(Replica).find(([, replica]) => replica.isLeader && replica.catchUp.receiving !== null);
  return leading === undefined ? null : `${leading[0]} is the leader while it is receiving a snapshot`;
};

/** The safety invariants of Multi-Paxos and its reachability goals, for the model checker and the simulator. */
export const multiPaxosSpec: Spec = {
  invariants: { agreement, oneValueChosen, promisesKept, oneLeaderPerBallot, sameRows, leadsFromState },
  goals: {
    someoneLeads: (world) => world.all(Replica).some(([, { isLeader }]) => isLeader),
    somethingIsChosen: (world) => world.all(Replica).some(([, { learner }]) => learner.chosen > 0),
  },
};

/** A world in which each node's clock can be read, as in the simulator. */
export interface ClockedWorld extends World {
  clockMs(node: string): number;
}

/**
 * Invariant: at most one replica holds the leader lease at any instant, as long as clock drift is within `driftMax`.
 */
export function oneLeaseholder(world: ClockedWorld): string | null {
  const holders = world.all(Replica).filter(([at, replica]) => replica.holdsLease(world.clockMs(nodeOf(at))));
  return holders.length <= 1 ? null : `${holders.map(([at]) => at).join(' and ')} hold the lease at once`;
}

/**
 * Checks that chosen values never change and that the membership changes by one member at a time. It remembers every
 * chosen value that it has seen, across crashes.
 */
export class ChosenValues {
  readonly values: Map<Slot, Value> = new Map();
  /** Last slot checked, by replica. */
  readonly #seen = new WeakMap<Replica, Slot>();
  #membership: Membership | null = null;
  #changedIn: Slot = NO_SLOT;

  /** Invariant that checks newly chosen values. Run it often enough to see each slot before the logs are truncated. */
  readonly check: Invariant = (world) => {
    for (const [at, replica] of world.all(Replica)) {
      const { log } = replica.acceptor;
      const { chosen } = replica.learner;
      const seen = Math.max(this.#seen.get(replica) ?? NO_SLOT, log.base) as Slot;
      for (let slot = slotAfter(seen); slot <= chosen; slot = slotAfter(slot)) {
        const value = log.get(slot)?.value;
        if (value === undefined) continue;
        const known = this.values.get(slot) ?? value;
        if (!equal(known, value)) return `slot ${slot} was ${print(known)} and is now ${print(value)} at ${at}`;
        this.values.set(slot, known);
        if (value.type === 'listener' && slot > this.#changedIn) [this.#membership, this.#changedIn] = [null, slot];
        if (value.type !== 'membership' || slot <= this.#changedIn) continue;
        const before = this.#membership ?? value.membership;
        if (nodesChanged(before, value.membership) > 1 && this.#hasSeenAllBefore(slot))
          return `slot ${slot} changes ${print(before)} to ${print(value.membership)}: more than one node at once`;
        this.#membership = value.membership;
        this.#changedIn = slot;
      }
      this.#seen.set(replica, chosen);
    }
    return null;
  };

  /**
   * Returns whether every slot between the last membership change and `end` was seen. A log truncated between two
   * checks could hide a change.
   */
  #hasSeenAllBefore(end: Slot): boolean {
    for (let slot = slotAfter(this.#changedIn); slot < end; slot = slotAfter(slot))
      if (!this.values.has(slot)) return false;
    return true;
  }
}

/**
 * Counts the nodes that were added, removed, promoted or demoted between two memberships. A new replica placement plan
 * may add all of its learners in one change.
 */
function nodesChanged(before: Membership, after: Membership): number {
  const isSamePlan = before.plan === after.plan;
  const part = (of: Membership, node: NodeId) => Number(isSamePlan && isMember(of, node)) + Number(isVoter(of, node));
  const nodes = new Set([...everyone(before), ...everyone(after)]);
  return [...nodes].filter((node) => part(before, node) !== part(after, node)).length;
}
