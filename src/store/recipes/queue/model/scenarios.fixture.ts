/** The scenarios of the queue's model, and the deliberate mistakes that the checker must catch in them. */

export interface Protocol {
  /** The group's concurrency. Default: the jobs have no group. */
  readonly groupLimit?: number;
  /**
   * Whether stalls are modelled: a job has one attempt, and a lease may also expire because of an outage. Default:
   * false.
   */
  readonly countsStalls?: boolean;
  /**
   * How the queue head may be stale: `read` in an earlier request than the group, or `cached` across many steps.
   * Default: never stale.
   */
  readonly head?: 'read' | 'cached';
  readonly mistake?: Mistake;
}

/**
 * Injected faults. `timeout` is a lost reply or a delayed request, and `break` closes a stream. `silence` and `close`
 * affect only the first worker.
 */
export type Fault = 'timeout' | 'break' | 'expiry' | 'silence' | 'close';

export interface Scenario extends Protocol {
  /** The client's calls, in order: `add a`, `add a u` (one transaction), `cancel a`, `pause` or `resume`. */
  readonly calls: readonly string[];
  /** For each worker, the index of its dispatcher. */
  readonly workers: readonly number[];
  /** The faults that a run may have, in any order. */
  readonly faults?: readonly Fault[];
  /** Number of jobs that a worker runs at once. Default: 1. */
  readonly concurrency?: number;
  /** Whether the second dispatcher and its worker together model a worker of release 0.10. */
  readonly hasOldWorker?: boolean;
}

const ONE_JOB = ['add a'];
const TWO_JOBS = ['add a', 'add b'];
const ONE_ID = ['add a', 'cancel a', 'add a'];

export const SCENARIOS = {
  'two dispatchers': { calls: ONE_JOB, workers: [0, 1], faults: ['timeout'] },
  'a crash': { calls: ONE_JOB, workers: [0], faults: ['break', 'timeout', 'expiry'] },
  'an outage': { calls: ONE_JOB, workers: [0, 0], faults: ['expiry'], countsStalls: true },
  'a broken stream': { calls: ['add a b'], workers: [0], concurrency: 2, faults: ['break'] },
  'an id that is added again': { calls: ONE_ID, workers: [0], concurrency: 2, faults: ['timeout'] },
  'a silent worker beside another': { calls: ONE_JOB, workers: [0, 0], faults: ['silence'] },
  'a silent worker at another dispatcher': { calls: ONE_JOB, workers: [0, 1], faults: ['silence'] },
  'a closing worker': { calls: ONE_JOB, workers: [0], faults: ['close', 'timeout'] },
  'a pause': { calls: ['add a b', 'pause', 'resume'], workers: [0], groupLimit: 1 },
  'a cached head': { calls: ['add a', 'add u', 'cancel a'], workers: [0], head: 'cached' },
  'a group': { calls: [...TWO_JOBS, 'cancel b', 'add c'], workers: [0, 1], groupLimit: 1, hasOldWorker: true },
  'a group with two slots': { calls: ['add a', 'add b', 'add c'], workers: [0], groupLimit: 2 },
  'an outdated head': { calls: TWO_JOBS, workers: [0, 1], groupLimit: 2, hasOldWorker: true, head: 'read' },
} satisfies Record<string, Scenario>;
/** Scenarios whose correct protocol is explored exhaustively only by the long test. */
export const LARGE: readonly string[] = ['a crash', 'a group'];

const STUCK = 'no job is stuck';
const ONE_STATE = 'every job is in one state, completed or cancelled';
const TRUE_REPORT = 'a completion is reported exactly if it has committed';
const NO_CLAIM_LEFT = 'a closing worker leaves no claim behind';
const HEARD = 'no job is claimed for a silent worker';
const BY_PRIORITY = 'a higher priority goes first';
const NOT_FORGOTTEN = 'a blocked group has a request or no free slot';

/** For each deliberate protocol bug, a scenario that exposes it, and the first property that it violates. */
export const MISTAKES = {
  'a step does not compare the state keys': ['two dispatchers', ONE_STATE],
  "a step does not compare the worker's key": ['two dispatchers', TRUE_REPORT],
  'a stream outlasts an unknown outcome': ['two dispatchers', STUCK],
  'a worker does not rewrite its key': ['two dispatchers', TRUE_REPORT],
  'a worker does not read its claims': ['two dispatchers', STUCK],
  'a worker still reads its old stream': ['a broken stream', 'no two live workers hold one job'],
  'a step writes no receipt': ['two dispatchers', TRUE_REPORT],
  'a worker does not repeat unanswered completions': ['two dispatchers', STUCK],
  'a receipt is missed after the lease has ended': ['a crash', TRUE_REPORT],
  'a dispatcher claims without hearing the worker': ['a silent worker beside another', HEARD],
  'a dispatcher waits for a silent worker': ['a silent worker beside another', STUCK],
  "a dispatcher waits for another's turn without a limit": ['a silent worker at another dispatcher', STUCK],
  'a dispatcher repeats its choice after a conflict': ['a cached head', STUCK],
  'a closing worker drops the jobs that still arrive': ['a closing worker', NO_CLAIM_LEFT],
  'a closing worker is answered during a step': ['a closing worker', NO_CLAIM_LEFT],
  'a closing worker takes the end of its stream for an answer': ['a closing worker', NO_CLAIM_LEFT],
  'a completion compares the key but not the token': ['an id that is added again', ONE_STATE],
  'a cancellation does not compare the state key': ['an id that is added again', ONE_STATE],
  'a requeue does not compare the claim': ['a crash', ONE_STATE],
  'only the requeue reads the report of an outage': ['an outage', 'a stall counts unless its outage was reported'],
  'a claim does not compare the pause key': ['a pause', 'a paused queue gives out no job'],
  'a claim from a cached head does not compare the higher priorities': ['a cached head', BY_PRIORITY],
  'the newest job is admitted': ['a group', 'a group admits its jobs in the order of their addition'],
  'an admitted job passes one that the head lacks': ['an outdated head', 'a group starts its jobs in order'],
  'a conflict leaves no request': ['a pause', NOT_FORGOTTEN],
  'requests are deleted without comparing requests/': ['a group', NOT_FORGOTTEN],
  'requests are deleted without comparing blocked/': ['a group with two slots', NOT_FORGOTTEN],
  'a step frees a slot and keeps a request that it has not read': ['a group', NOT_FORGOTTEN],
} as const;

export type Mistake = keyof typeof MISTAKES;
