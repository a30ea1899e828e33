/** The state of the queue's model, and the faults between its actors and the store. */
import { type Claim, jobAt, type Plan } from './protocol.fixture.ts';
import type { Fault } from './scenarios.fixture.ts';
import type { ModelStore, Txn } from './store.fixture.ts';
import { commit, describeWrite, isDoomed, keysBelow, oldestFirst, revisionOf } from './store.fixture.ts';

export interface HeldJob extends Claim {
  /** Its completion is `sent` to the dispatcher, the worker's `own` to write, or `repeated` after an unknown outcome. */
  readonly phase: 'running' | 'sent' | 'own' | 'repeated' | 'unwanted';
}

/** The result of a step, or the answer to a closing worker. */
export type Message = { readonly completed: number; readonly claims: readonly Claim[] } | 'closed';

export interface Worker {
  /** Also the name of its lease. */
  readonly name: string;
  /** `registered`: the worker has rewritten its key, and has no stream yet. A closing worker opens none. */
  readonly stream: 'open' | 'ended' | 'registered';
  /** The mod revision of the worker's key, as the worker knows it. */
  readonly revision: number;
  readonly unknownClaims: readonly Claim[];
  /** Messages on their way to the worker. Its own arrive at once, because it can send them at any time. */
  readonly inbox: readonly Message[];
  readonly jobs: readonly HeldJob[];
  /** Whether the worker has stopped, and its dispatcher has not heard it for 100 ms. */
  readonly isSilent: boolean;
  /** `answered`: no step will claim another job for the closing worker. */
  readonly closing: 'no' | 'asked' | 'answered';
}

export interface Dispatcher {
  /** The step that was planned and has not reached the store, and whether the urgent job was waiting then. */
  readonly plan: (Plan & { readonly sawUrgent: boolean }) | null;
  /** The head of the queue at an earlier revision. */
  readonly cache: ModelStore | null;
}

export interface State {
  readonly store: ModelStore;
  readonly dispatchers: readonly Dispatcher[];
  readonly workers: readonly Worker[];
  /** Number of the client's calls that have returned. */
  readonly calls: number;
  /** Requests whose senders have given up. Each reaches the store at any later time, or never. */
  readonly late: readonly Txn[];
  readonly faultsLeft: readonly Fault[];
  /** The rest is history, which only properties read. The jobs, in the order in which their additions committed. */
  readonly added: readonly string[];
  /** The jobs that were ever claimed. */
  readonly claimed: readonly string[];
  /** `JOB WORKER` for each start of a handler. */
  readonly starts: readonly string[];
  /** `JOB WORKER REPORT` for each completion whose outcome its worker has learned. */
  readonly reports: readonly string[];
  /** What a step has done wrong, and to which job. */
  readonly offence?: readonly ['overtook' | 'misjudged' | 'abandoned' | 'unheard', string];
}

export interface Step {
  readonly name: string;
  /** The actor that must eventually take one of its steps, or null for a fault. */
  readonly actor: string | null;
  readonly take: () => State;
}

export function claimAt(store: ModelStore, key: string): Claim {
  return { key, job: jobAt(store, key), token: revisionOf(store, key) };
}

/** Returns the step of a fault, unless the run has used it up. */
export function fault(state: State, kind: Fault, name: string, then: (after: State) => State): Step[] {
  const index = state.faultsLeft.indexOf(kind);
  if (index === -1) return [];
  return [{ name, actor: null, take: () => then({ ...state, faultsLeft: state.faultsLeft.toSpliced(index, 1) }) }];
}

export function execute(state: State, request: Txn): State | null {
  const store = commit(state.store, request);
  if (store === null) return null;
  const jobsBelow = (prefix: string): string[] => keysBelow(store, prefix).map((key) => jobAt(store, key));
  const added = [...new Set([...state.added, ...jobsBelow('body/').filter((job) => job !== '')])];
  const claimed = [...new Set([...state.claimed, ...jobsBelow('active/')])].sort();
  return { ...state, store, added, claimed, late: state.late.filter((each) => !isDoomed(store, each)) };
}

/** Returns the ways in which a request can end. */
export function send(
  state: State,
  actor: string,
  what: string,
  request: Txn,
  then: (after: State, outcome: 'committed' | 'refused' | 'unknown') => State,
): Step[] {
  const name = `${actor} ${what}`;
  const answered = (): State => {
    const after = execute(state, request);
    return then(after ?? state, after === null ? 'refused' : 'committed');
  };
  const lost = (after: State): State => then(execute(after, request) ?? after, 'unknown');
  const late = (after: State): State =>
    then(isDoomed(after.store, request) ? after : { ...after, late: [...after.late, request] }, 'unknown');
  return [
    { name, actor, take: answered },
    ...fault(state, 'timeout', `${name}, and the reply is lost`, lost),
    ...fault(state, 'timeout', `${name}, and the request is late`, late),
  ];
}

/** Describes a state without its revisions, so that runs which differ only in their numbering meet. */
export function describeState(state: State): string {
  const { store, dispatchers, workers, calls, late, faultsLeft, added, claimed, starts, reports, offence } = state;
  const isCurrent = (key: string, revision: number): boolean => revisionOf(store, key) === revision;
  const describeClaim = ({ key, job, token }: Claim): string => `${job}${isCurrent(key, token)}`;
  let text = `${calls}${faultsLeft}|${added}|${claimed}|${starts}|${reports}|${offence}|${store.expiredLeases}|`;
  text += `${oldestFirst(store, 'blocked/')}|${oldestFirst(store, 'waiting/')}|`;
  for (const key of keysBelow(store, ''))
    text += `${key}=${jobAt(store, key)}${key.startsWith('history/') ? store.keys[key]?.version : ''},`;
  for (const { plan, cache } of dispatchers) {
    text += `|${plan && `${plan.sawUrgent}${describeWrite(store, plan.request)}`}`;
    for (const { name, revision } of plan?.workers ?? [])
      text += workers.some((each) => each.revision === revision) && name;
    if (cache === null) continue;
    text += oldestFirst(cache, '').map((key) => `~${key}${isCurrent(key, revisionOf(cache, key))}`);
    const newer = keysBelow(store, '').filter((key) => revisionOf(store, key) > cache.revision);
    text += newer.filter((key) => /^(waiting|slots)/.test(key));
  }
  for (const { name, stream, revision, unknownClaims, inbox, jobs, isSilent, closing } of workers) {
    text += `|${name}${stream}${isCurrent(`workers/${name}`, revision)}${isSilent}${closing}`;
    text += inbox.map((each) => (each === 'closed' ? each : `${each.completed}${each.claims.map(describeClaim)};`));
    text += `|${unknownClaims.map(describeClaim)}|${jobs.map((job) => describeClaim(job) + job.phase)}`;
  }
  return `${text}|${late.map((request) => describeWrite(store, request)).sort()}`;
}
