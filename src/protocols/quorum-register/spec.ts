import type { Address, NodeId } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import type { Goal, Invariant, Spec, StepInvariant, World } from '../../kernel/spec.ts';
import type { Operation } from '../../lab/histories/history.ts';
import { type RegisterInput, register } from '../../lab/histories/models.ts';
import type { Checked } from '../entry.ts';
import { notLinearizable } from '../history-spec.ts';
import { Client, Copy, type Done, type Version } from './quorum-register.ts';

const NONE: Version = { number: 0, writer: '', round: 0 };

/** The paper needs a total order of the writes: by number, then by writer, and then by round. */
function isNewer(a: Version, b: Version): boolean {
  return (a.number - b.number || Number(a.writer > b.writer) - Number(a.writer < b.writer) || a.round - b.round) > 0;
}

const describe = ({ number, writer }: Version): string =>
  number === 0 ? 'the initial version' : `version ${number} of ${writer}`;

/** Counts the running copies that are older than `version`. */
const copiesBehind = (world: World, version: Version): number =>
  world.all(Copy).filter(([, copy]) => isNewer(version, copy.version)).length;

/** A client's second read returns nothing older than its first. */
const noReadGoesBack: Invariant = (world) => {
  for (const [at, { reads }] of world.all(Client)) {
    const [last, before] = [reads.at(-1), reads.at(-2)];
    if (last !== undefined && before !== undefined && isNewer(before, last)) {
      return `${at} reads ${describe(before)}, and then an older one`;
    }
  }
  return null;
};

/** The paper's main lemma: once an operation has returned a version, a majority stores that version or a newer one. */
const storedByMajority: Invariant = (world) => {
  for (const [at, { returned, copies }] of world.all(Client)) {
    if (copiesBehind(world, returned) < copies.length / 2) continue;
    return `${at} has returned ${describe(returned)}, which no majority stores`;
  }
  return null;
};

/** No two writes share a version, even across a crash of the writer: no copy is ahead of the writer's round. */
const versionsAreUnique: Invariant = (world) => {
  const clients = world.all(Client);
  for (const [, { version }] of world.all(Copy)) {
    const writer = clients.find(([at]) => at === version.writer)?.[1];
    if (writer !== undefined && writer.round < version.round) {
      return `${version.writer} would use round ${version.round} a second time`;
    }
  }
  return null;
};

/** A version stands for a write's value, so a write must not take one that a copy already stores. */
const versionsAreFresh: StepInvariant = (before, after) => {
  for (const [at, { writes, phase, round, newest }] of after.all(Client)) {
    const earlier = before.process(at);
    if (!writes || phase !== 'telling' || (earlier instanceof Client && earlier.round === round)) continue;
    if (after.all(Copy).some(([, { version }]) => equal(version, newest))) return `${at} reuses ${describe(newest)}`;
  }
  return null;
};

/** Every version comes from a write that was requested: readers create none, and no client exceeds its operations. */
const onlyRequested: Invariant = (world) => {
  for (const [at, { writes, newest, operations }] of world.all(Client)) {
    if (!writes && newest.writer === at) return `${at} only reads, but has created ${describe(newest)}`;
    if (operations < 0) return `${at} has completed an operation that was never requested`;
  }
  return null;
};

const done: Goal = (world) => {
  const clients = world.all(Client);
  return clients.length > 0 && clients.every(([, { operations }]) => operations <= 0);
};

const readsWrittenValue: Goal = (world) =>
  world.all(Client).some(([, { writes, returned }]) => !writes && returned.number > 0);

/** A reader has found a version that only a minority stores, and must write it back. */
const readRepairs: Goal = (world) =>
  world
    .all(Client)
    .some(
      ([, { writes, phase, newest, copies }]) =>
        !writes && phase === 'telling' && copiesBehind(world, newest) > copies.length / 2,
    );

/** What a single client can observe. The mistakes use it, so that their counterexamples run until a read is wrong. */
export const monotonicReads: Spec = { invariants: { noReadGoesBack }, goals: { done } };

export const spec: Spec = {
  invariants: { noReadGoesBack, storedByMajority, versionsAreUnique, onlyRequested },
  steps: { versionsAreFresh },
  goals: { done, readsWrittenValue, readRepairs },
};

/** Adds wait-freedom: while a majority is up, each of the clients finishes its operations. */
export function withTermination(clients: readonly NodeId[]): Spec {
  return {
    ...spec,
    goals: { readsWrittenValue, readRepairs },
    eventually: { done: (world) => world.all(Client).length === clients.length && done(world) },
  };
}

/**
 * A summary of the completed operations that suffices to decide linearizability. Versions order the operations, and
 * that order must agree with real time: an operation returns nothing older than any operation that completed before
 * it began, and a write returns something newer. A client begins an operation when its previous one completes.
 */
export interface History {
  /** The newest version that any operation has returned. */
  readonly newest: Version;
  /** For each client, the value of `newest` when its current operation began. Absent during its first operation. */
  readonly newestAtStart: Readonly<Record<Address, Version>>;
  readonly violation: string | null;
}

export const EMPTY_HISTORY: History = { newest: NONE, newestAtStart: {}, violation: null };

export function withOperation(history: History, client: Address, { type, version }: Done): History {
  if (history.violation !== null) return history;
  const earlier = history.newestAtStart[client] ?? NONE;
  const isInOrder = type === 'written' ? isNewer(version, earlier) : !isNewer(earlier, version);
  const newest = isNewer(version, history.newest) ? version : history.newest;
  return {
    newest,
    newestAtStart: { ...history.newestAtStart, [client]: newest },
    violation: isInOrder
      ? null
      : `${client} has ${type} ${describe(version)} after an operation returned ${describe(earlier)}`,
  };
}

/** The output of a client. */
export interface Completion {
  readonly from: Address;
  readonly output: Done;
}

/**
 * Checks the clients' outputs with the history checker. Versions are only values here, so the verdict does not depend
 * on their order. A write that was read, but has not completed, may have taken effect at any time.
 */
export function judge(completions: readonly Completion[]): string | null {
  const history: Operation<RegisterInput>[] = [];
  const read = new Set<string>();
  const written = new Set<string>();
  for (const [index, { from: client, output }] of completions.entries()) {
    const { type, version } = output;
    const value = version.number === 0 ? null : `${describe(version)} in round ${version.round}`;
    const invokeAt = (history.findLast((operation) => operation.client === client)?.completeAt ?? 0) + 1;
    const times = { client, invokeAt, completeAt: 2 * index + 2 };
    if (type === 'read') history.push({ ...times, input: { type }, output: value });
    else history.push({ ...times, input: { type: 'write', value }, output: undefined });
    if (value !== null) (type === 'read' ? read : written).add(value);
  }
  for (const value of read) {
    if (written.has(value)) continue;
    history.push({ client: value, invokeAt: 0, completeAt: null, input: { type: 'write', value }, output: undefined });
  }
  return notLinearizable(history, register);
}

/** Applies `judge` to the outputs of every run of the model checker. */
export const atomicHistory: Checked = {
  history: {
    start: [],
    next: (completions: readonly Completion[], { at, output }: { readonly at: Address; readonly output: Done }) => [
      ...completions,
      { from: at, output },
    ],
  },
  invariants: {
    ...spec.invariants,
    linearizable: ({ history }: { readonly history: readonly Completion[] }) => judge(history),
  },
};
