/** The state of the queue's model, and the faults between its actors and the store. */
import { type Claim, jobAt, type Plan } from './protocol.fixture.ts';
import type { Fault } from './scenarios.fixture.ts';
import type { ModelStore, Txn } from './store.fixture.ts';
import { commit, describeWrite, isDoomed, keysBelow, oldestFirst, revisionOf } from './store.fixture.ts';

export interface HeldJob extends Claim {
  /**
   * The job's phase. Its completion is `sent` to the dispatcher, written by the worker itself (`own`), or retried after
   * an unknown outcome (`repeated`).
   */
  readonly phase: 'running' | 'sent' | 'own' | 'repeated' | 'unwanted';
}

/** A message from dispatcher to worker: the result of a step, or the acknowledgement of a close request. */
export type Message = { readonly completed: number; readonly claims: readonly Claim[] } | 'closed';

export interface Worker {
  /** The worker's name, which also identifies its lease. */
  readonly name: string;
  /**
   * State of the stream to the dispatcher. `registered`: the worker has rewritten its key, and has no stream yet. A
   * closing worker opens no stream.
   */
  readonly stream: 'open' | 'ended' | 'registered';
  /** The mod revision of the worker's key, as the worker knows it. */
  readonly revision: number;
  readonly unknownClaims: readonly Claim[];
  /**
   * Messages in flight to the worker. Messages from the worker arrive instantly, because it can send them at any time.
   */
  readonly inbox: readonly Message[];
  readonly jobs: readonly HeldJob[];
  /** Whether the worker is paused, and its dispatcher has had no message from it for 100 ms. */
  readonly isSilent: boolean;
  /**
   * Progress of the close handshake. `answered`: the dispatcher has confirmed that it will claim no more jobs for this
   * worker.
   */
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
  /** Timed-out requests still in flight. Each may reach the store at any later time, or never. */
  readonly late: readonly Txn[];
  readonly faultsLeft: readonly Fault[];
  /**
   * The jobs, in the order in which their adds committed. This and the following fields are history variables, read
   * only by the properties.
   */
  readonly added: readonly string[];
  /** The jobs that were ever claimed. */
  readonly claimed: readonly string[];
  /** `JOB WORKER` for each start of a handler. */
  readonly starts: readonly string[];
  /** `JOB WORKER REPORT` for each completion whose outcome its worker has learned. */
  readonly reports: readonly string[];
  /** The violation that a step has committed, and the job concerned. */
  readonly offence?: readonly ['overtook' | 'misjudged' | 'abandoned' | 'unheard', string];
}

export interface Step {
  readonly name: string;
  /** The actor that fairness requires to eventually take one of its steps, or null for a fault. */
  readonly actor: string | null;
  readonly take: () => State;
}

export function claimAt(store: ModelStore, key: string): Claim {
  return { key, job: jobAt(store, key), token: revisionOf(store, key) };
}

/** Returns the step that injects a fault, or no step if the run has no such fault left. */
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

/** Returns one step for each possible outcome of a request. */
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

/**
 * Returns a state's fingerprint without revision numbers, so that states that differ only in their revisions are
 * merged.
 */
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
