/** Budgets for each event's impact on the service's users. Change a figure only together with its page in docs/. */
import { CONTROL_MS_MAX, FAILOVER, RECOVERY } from '../budgets.ts';
import { CLOCK_AHEAD_FOR_MS, type EventName, GRACE_MS, OUTAGE_MS, REPORT_MS } from './events.ts';
import { TTL_MS } from './service.ts';

/** Without an event, no request takes as long as a retry. A job is added, claimed and completed. */
export const USUAL_MS = { checkout: CONTROL_MS_MAX, job: 3 * CONTROL_MS_MAX };
/** guide/jobs.md: "a full or dead worker can delay a job by a fraction of a second". */
const TURN = 1_000;
const AWAY = OUTAGE_MS + FAILOVER + RECOVERY;
/** guide/retries.md: a dead worker's jobs return after its TTL, and after two more in their last attempt. */
const TAKEOVER = 3 * TTL_MS + TURN;

export interface Budget {
  /** Whether a request may end with `unavailable` or `unknownOutcome`. Nothing else may ever fail. */
  readonly mayTimeOut: boolean;
  /** How much longer than usual a checkout may take. */
  readonly checkoutMs: number;
  /** The same for jobs and the cron, each time that the event happens. Interrupted work may also start over. */
  readonly jobMs: number;
  /** The safeguards that the event may legitimately trigger. */
  readonly mayFire: readonly string[];
}

export const NO_EFFECT: Budget = { mayTimeOut: false, checkoutMs: 0, jobMs: 0, mayFire: [] };
const INTERRUPTED = ['second run', 'transaction recovery'];

// biome-ignore format: a table
export const BUDGETS: Record<EventName, Budget> = {
  'no event':                  NO_EFFECT,
  'ten times the workers':     NO_EFFECT,
  'clock ahead once':          NO_EFFECT,
  // guide/jobs.md, "Graceful shutdown": jobs return "without using up an attempt". guide/crons.md: a run starts again.
  deploy:                      { mayTimeOut: false, checkoutMs: 0,         jobMs: GRACE_MS + TURN,    mayFire: ['second run'] },
  // guide/retries.md, "When a worker crashes": a crash uses up an attempt of a worker's only job.
  'killed instance':           { mayTimeOut: false, checkoutMs: 0,         jobMs: TAKEOVER,           mayFire: ['second run', 'stall', 'used-up attempt'] },
  // operations/running.md: "Clients that know several members see no errors."
  'rolling restart':           { mayTimeOut: false, checkoutMs: FAILOVER,  jobMs: FAILOVER,           mayFire: [] },
  // guide/retries.md, "Outages": jobs run again "without using up an attempt", and a worker that is cut off looks dead.
  outage:                      { mayTimeOut: true,  checkoutMs: AWAY,      jobMs: AWAY + TTL_MS,      mayFire: INTERRUPTED },
  'network cut':               { mayTimeOut: true,  checkoutMs: AWAY,      jobMs: AWAY + TTL_MS,      mayFire: INTERRUPTED },
  'one instance cut off':      { mayTimeOut: true,  checkoutMs: AWAY,      jobMs: TAKEOVER,           mayFire: [...INTERRUPTED, 'stall'] },
  // Due times are those of the wall clock.
  'clocks ahead and set back': { mayTimeOut: false, checkoutMs: 0,         jobMs: CLOCK_AHEAD_FOR_MS, mayFire: [] },
  // kv/transact/turns.ts: quicker transactions wait for one lost run.
  'losing transaction':        { mayTimeOut: false, checkoutMs: REPORT_MS, jobMs: 0,                  mayFire: [] },
};

/**
 * internals/queue.md: after two worker crashes a job runs alone. Its worker waits, and then claims nothing, for 30 s
 * each at most.
 */
export const KILLED_TWICE: Budget = {
  ...BUDGETS['killed instance'],
  jobMs: 30_000,
  mayFire: [...BUDGETS['killed instance'].mayFire, 'isolation'],
};

/** guide/jobs.md: "A job costs up to three quorum writes". This allows for an occasional lost race. */
export const COST_FACTOR_MAX = 1.5;
