import type { NodeId } from '../../../kernel/address.ts';
import type { Departure } from '../../../kernel/process.ts';
import type { Storage } from '../../../kernel/storage/storage.ts';
import type { ReplicaOutput, ReplicaRecord } from '../../../replication/messages.ts';
import type { Timing } from '../../../replication/options.ts';
import { Replica as CurrentReplica, type ReplicaOptions } from '../../../replication/replica.ts';
import { includeBaseInstances } from '../base-instances.ts';
import { completeMembership, type OldMembership } from './membership.ts';
import { ReplicaStorage } from './replica-storage.ts';
import {
  type AskingRecord,
  OldAcceptor,
  OldCatchUp,
  OldElection,
  OldLeader,
  OldLearner,
  OldReader,
  storageOf,
} from './roles.ts';
import { completeLimits, type OldLimits } from './sessions.ts';
import { MachineAdapter, type OldStateMachine } from './state-machine.ts';
import { CLUSTER_ID, convertRecord } from './stored-data.ts';

/** @deprecated The positional constructor arguments of version 0.1, after the node id. Use `ReplicaOptions`. */
export type OldReplicaArguments = [
  timing: Timing,
  limits: OldLimits,
  initial: OldMembership | null,
  storage: Storage,
  machine: OldStateMachine,
];

/** A Multi-Paxos replica, which acts as proposer, acceptor and learner and executes the chosen commands. */
export class Replica extends CurrentReplica {
  // A single signature covers the current and the 0.1 arguments. With overloads, a subclass whose constructor takes
  // only `ReplicaOptions` would not be assignable to `typeof Replica`.
  constructor(given: ReplicaOptions | NodeId, ...old: Partial<OldReplicaArguments>) {
    const options = typeof given === 'string' ? optionsOf(given, old) : given;
    super(options);
    if (options === given) return;
    Object.assign(this, {
      acceptor: new OldAcceptor(),
      learner: new OldLearner(options),
      catchUp: new OldCatchUp(),
      election: new OldElection(),
      leader: new OldLeader(),
      reader: new OldReader(options),
    });
  }

  override onRecord(stored: ReplicaRecord): void {
    const record = stored as ReplicaRecord | AskingRecord;
    if (!(this.acceptor instanceof OldAcceptor)) super.onRecord(stored);
    else if (record.type === 'asking') this.acceptor.askingLives = record.lives;
    else super.onRecord(convertRecord(record));
  }

  override onStart(): void {
    if (this.acceptor instanceof OldAcceptor) storageOf(this.learner).convertOldRows();
    super.onStart();
  }

  /** @internal */
  protected override output(output: ReplicaOutput, departure?: Departure): void {
    if (!(this.acceptor instanceof OldAcceptor && output.type === 'members')) super.output(output, departure);
  }

  /** Skips row repair for a 0.1 state machine, whose keys are unknown: a corrupt row stops the replica. @internal */
  protected override withSoundRows(step: () => void, afterwards?: () => void): void {
    if (this.acceptor instanceof OldAcceptor) step();
    else super.withSoundRows(step, afterwards);
  }
}
includeBaseInstances(Replica);

function optionsOf(node: NodeId, old: Partial<OldReplicaArguments>): ReplicaOptions {
  const [timing, limits, initial, storage, machine] = old;
  if (!timing || !limits || initial === undefined || !storage || !machine) {
    throw new TypeError(
      'a Replica needs ReplicaOptions, or all of node, timing, limits, initial, storage and machine: ' +
        `got the node id '${node}', but at least one of the other five arguments is missing`,
    );
  }
  return {
    node,
    life: 0, // 0.1 has no incarnation number, so `OldReader` counts restarts itself
    timing,
    limits: completeLimits(limits),
    initial: initial === null ? null : { ...completeMembership(initial), cluster: CLUSTER_ID },
    storage: new ReplicaStorage(storage),
    machine: new MachineAdapter(machine),
  };
}

/**
 * Getters for the public fields that `Replica` had in version 0.1. They are added to the prototype at run time instead
 * of being declared in the class, so that subclasses can declare their own fields with these names.
 */
const OLD_FIELDS: Record<string, (replica: Replica) => unknown> = {
  machine: ({ learner: { machine } }) => (machine instanceof MachineAdapter ? machine.machine : machine),
  storage: ({ learner }) => storageOf(learner).shared,
  chosen: ({ learner }) => learner.chosen,
  lowWater: ({ learner }) => learner.lowWater,
  membership: ({ learner }) => learner.membership,
  timeMs: ({ learner }) => learner.timeMs,
  sessions: ({ learner }) => learner.sessions,
  receiving: ({ catchUp }) => catchUp.position,
  promised: ({ acceptor }) => acceptor.promised,
  log: ({ acceptor }) => acceptor.log,
  role: ({ leader: { term }, election: { candidacy } }) =>
    term === null ? (candidacy ?? { type: 'follower' }) : { type: 'leader', ballot: term.ballot },
};

for (const [name, read] of Object.entries(OLD_FIELDS)) {
  Object.defineProperty(Replica.prototype, name, {
    get(this: Replica) {
      return this.acceptor instanceof OldAcceptor ? read(this) : undefined;
    },
    set(this: Replica, value: unknown) {
      Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
    },
  });
}
