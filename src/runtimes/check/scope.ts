import { counted } from './counted.ts';

/** What a model of a distributed system allows, or what a search has explored. A verdict says nothing about other runs. */
export interface Scope {
  /** The maximum number per run of each kind of fault. */
  readonly faultsTried: Readonly<Record<string, number | 'unlimited'>>;
  /** The kinds of fault that never happen. */
  readonly faultsNotTried: readonly string[];
  /** The kinds of fault of which fewer are tried than their budget asks for, or none. Absent if there is no such kind. */
  readonly faultsLeftOut?: readonly string[];
  readonly bounds: {
    readonly nodes: readonly string[];
    /** Number of messages from outside. */
    readonly inputs: number;
    /** Maximum number of timers that fire in a run. */
    readonly timers: number | 'unlimited';
    readonly network: 'multiset' | 'fifo' | 'set';
    readonly disk: 'immediate' | 'explicit';
    /** Whether timers fire only while no message is in flight. */
    readonly timely: boolean;
    /** The nodes that may crash. */
    readonly crashing: readonly string[];
    /** The possible partitions. Each lists the nodes on one side. */
    readonly cuts: readonly (readonly string[])[];
  };
}

/** Collects what one search explores. */
export interface Coverage<S> {
  /** Takes a state that is not pruned. */
  add(state: S): void;
  /**
   * @param isComplete  whether the search has reached every state within the model's own bound
   * @param violating  the last state of each counterexample. Its faults were tried, whatever is pruned
   */
  scope(isComplete: boolean, violating: readonly S[]): Scope;
}

/** Returns the sentence with which a verdict must begin if it covers fewer faults than were asked for, or else none. */
export function describeLeftOut({ faultsLeftOut = [], faultsTried }: Scope): string[] {
  const faults = faultsLeftOut.map((kind) => {
    const max = faultsTried[kind];
    return typeof max === 'number' ? `more than ${countedFaults(kind, max)}` : kind;
  });
  if (faults.length === 0) return [];
  return [`Asked for, but not tried: ${faults.join(', ')}. The verdict says nothing about such runs.`];
}

/** Describes a scope in two lines: its faults, and its bounds. */
export function describeScope(scope: Scope): readonly [faults: string, bounds: string] {
  return [describeFaults(scope), describeBounds(scope)];
}

export function hasFaults({ faultsTried }: Scope): boolean {
  return Object.keys(faultsTried).length > 0;
}

function describeFaults(scope: Scope): string {
  const { faultsTried, faultsNotTried } = scope;
  if (!hasFaults(scope)) return `No faults were tried: no ${faultsNotTried.join(', no ')}.`;
  const tried = Object.entries(faultsTried).map(([kind, max]) => `${describeMax(kind, max)}${targetsOf(kind, scope)}`);
  const others = faultsNotTried.length === 0 ? '' : ` Not tried: ${faultsNotTried.join(', ')}.`;
  return `Faults tried, per run: ${tried.join(', ')}.${others}`;
}

function describeMax(kind: string, max: number | 'unlimited'): string {
  return max === 'unlimited' ? `any number of ${kind}` : `up to ${countedFaults(kind, max)}`;
}

/** @param kind  a plural noun, such as `crashes` or `drops` */
function countedFaults(kind: string, count: number): string {
  return `${count} ${count === 1 ? kind.replace(/(?<=sh)es$|s$/, '') : kind}`;
}

function targetsOf(kind: string, { bounds: { nodes, crashing, cuts } }: Scope): string {
  if (kind === 'crashes' && crashing.length < nodes.length) return ` (only of ${crashing.join(' or ')})`;
  if (kind !== 'partitions') return '';
  const isolatesEach = cuts.length === nodes.length && cuts.every((side) => side.length === 1);
  return ` (isolating ${isolatesEach ? 'any one node' : cuts.map((side) => side.join('+')).join(' or ')})`;
}

function describeBounds({ faultsTried, bounds: { nodes, inputs, timers, network, disk, timely } }: Scope): string {
  const size = [counted(nodes.length, 'node'), ...(inputs > 0 ? [counted(inputs, 'input')] : [])];
  const parts = [
    size.join(', '),
    timers === 'unlimited' ? 'no limit on timers' : describeTimerBudget(timers),
    network === 'fifo' ? 'messages arrive in order' : 'messages arrive in any order',
    ...(timely ? ['every message arrives before any timeout'] : []),
    ...('crashes' in faultsTried && disk === 'immediate' ? ['crashes lose no persisted records'] : []),
  ];
  return `Bounds: ${parts.join('; ')}.`;
}

export function describeTimerBudget(timers: number): string {
  if (timers === 0) return 'no timer fires';
  return `at most ${timers} ${timers === 1 ? 'timer fires' : 'timers fire'} in a run`;
}
