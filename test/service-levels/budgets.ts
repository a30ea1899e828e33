/**
 * Budgets for the user-visible impact of each event, and for the cost of each operation. Change a figure only together
 * with its page in docs/.
 */
import type { Topology } from './deployment.ts';
import { CLOCK_STEP_MS, type EventName, OUTAGE_MS } from './events.ts';
import type { Safeguard } from './meter.ts';
import type { OPERATIONS } from './operations.ts';

/** operations/timing.md: one heartbeat interval. It stands for "not slowed", since any retry or election takes longer. */
export const UNNOTICED = 50;
/** operations/timing.md: a leader is replaced within 375 ms, and its lease lasts at most a second. */
export const FAILOVER = 1_375;
/** operations/timing.md: placement transfers leadership. A router looks for the successor at its next heartbeat. */
export const HANDOVER = 2 * UNNOTICED;
/** operations/sharding.md, "Transactions": if a coordinator dies, its keys stay locked for "one or two seconds". */
export const RECOVERY = 2_000;
/** operations/sharding.md, "Range or hash sharding": keys "pause for well under a second". */
const HANDOFF = 500;
/** While a copy saturates a node's link, its clients are slow, but do not time out. */
const TIMEOUT = 5_000;

/** operations/sharding.md: a transaction that was sent just as a group failed may end with `unknownOutcome`. */
const IN_DOUBT = ['held lease', 'transaction'];

export interface Budget {
  /** The operations that may fail. */
  readonly mayFail: readonly string[];
  /** How much longer an operation may take than the slowest of its kind in the control run. */
  readonly extraMs: number;
  /**
   * Time after the event by which delays and costs must be back to those of the control run, with no safeguard firing.
   */
  readonly settlesMs: number;
  /** The safeguards that the event may legitimately trigger. */
  readonly mayFire: readonly Safeguard[];
}

export const NO_EFFECT: Budget = { mayFail: [], extraMs: UNNOTICED, settlesMs: 0, mayFire: [] };

// biome-ignore format: a table
export const BUDGETS: readonly (readonly [EventName, Topology | 'both', Budget])[] = [
  // operations/running.md: "Clients that know several members see no errors."
  ['rolling restart',         'both',         { mayFail: [],             extraMs: FAILOVER,                 settlesMs: 0,        mayFire: [] }],
  // operations/members.md: members "can be added, replaced and removed while clients write".
  ['replaced member',         'single group', { mayFail: [],             extraMs: FAILOVER,                 settlesMs: FAILOVER, mayFire: [] }],
  ['replaced member',         'sharded',      { mayFail: [],             extraMs: FAILOVER + RECOVERY,      settlesMs: FAILOVER, mayFire: ['transaction recovery'] }],
  // internals/sharding.md: a balancing move never throttles writes, and no other copy does while it is catching up.
  ['slower node',             'single group', NO_EFFECT],
  ['slower node',             'sharded',      { mayFail: [],             extraMs: HANDOVER,                 settlesMs: FAILOVER, mayFire: [] }],
  ['slower node with clients','sharded',      { mayFail: [],             extraMs: TIMEOUT,                  settlesMs: FAILOVER, mayFire: [] }],
  ['split',                   'sharded',      { mayFail: [],             extraMs: HANDOFF,                  settlesMs: HANDOFF,  mayFire: [] }],
  // concepts/leases.md: a holder is told when its lease may have expired. Requests wait within their timeout.
  ['outage',                  'single group', { mayFail: ['held lease'], extraMs: OUTAGE_MS + FAILOVER,     settlesMs: 0,        mayFire: [] }],
  ['outage',                  'sharded',      { mayFail: IN_DOUBT,       extraMs: OUTAGE_MS + RECOVERY,     settlesMs: FAILOVER, mayFire: ['transaction recovery'] }],
  // operations/timing.md: a clock that stops delays timeouts and expiry, and a silent leader or coordinator is replaced.
  ['clock set back',          'single group', { mayFail: [],             extraMs: CLOCK_STEP_MS + FAILOVER, settlesMs: FAILOVER, mayFire: [] }],
  ['clock set back',          'sharded',      { mayFail: [],             extraMs: CLOCK_STEP_MS + FAILOVER, settlesMs: FAILOVER, mayFire: ['transaction recovery'] }],
  // ARCHITECTURE.md: "Long work is split into short steps", and the load stays well within capacity.
  ['compaction',              'both',         NO_EFFECT],
  ['hash check',              'both',         NO_EFFECT],
  ['slow caller',             'both',         NO_EFFECT],
  ['failing caller',          'both',         NO_EFFECT],
  ['ten times the instances', 'both',         NO_EFFECT],
];

/** Without an event, no operation takes as long as the first retry (internals/replication.md). */
export const CONTROL_MS_MAX = 250;
/** After an event, the load may cost this many times what it costs in the control run, for each member. A new leader can add a hop. */
export const COST_FACTOR_MAX = 1.5;

/**
 * Requests of the client, and rounds of a group's log, each of which is one write on each of three replicas. A
 * transaction across groups takes three rounds in each: one before its response, and two after. A leased put is a
 * grant, a put that its shard answers with `unlent` (internals/sharding.md), and two transactions with the lease group.
 */
// biome-ignore format: a table
export const COSTS: Record<keyof typeof OPERATIONS, { requests: number; rounds: Record<Topology, number> }> = {
  'small put':  { requests: 1, rounds: { 'single group': 1, sharded: 1 } },
  'large put':  { requests: 1, rounds: { 'single group': 1, sharded: 1 } },
  get:          { requests: 1, rounds: { 'single group': 0, sharded: 0 } },
  range:        { requests: 1, rounds: { 'single group': 0, sharded: 0 } },
  transaction:  { requests: 1, rounds: { 'single group': 1, sharded: 6 } },
  'leased put': { requests: 3, rounds: { 'single group': 3, sharded: 1 + 1 + 6 + 6 } },
};
/**
 * One order of bench/checkout inside a shard, on an idle store. Its three writes are the checkout, the claim and the
 * payment. Each of its two reads is one query (internals/sharding.md), and the worker's watch adds two polls.
 */
export const ORDER_COST = { requests: 5, commands: 3, queries: 4 };
/** For three such orders, one through each member. It takes fewer if one member leads both the core and the shard. */
export const ORDERS_PEER_MESSAGES_MAX = 82;
/** A value travels to a member, to the leader, and to two followers (ARCHITECTURE.md, "The path of a put"). */
export const VALUE_COPIES = 4;
/** Allowance for each request and each round: twenty messages of 150 bytes. The docs promise no figure for it. */
export const OVERHEAD_BYTES = 3_000;
/** A read on shards is confirmed by the core and then by its shard, each with two heartbeats and their acknowledgements. */
export const CONFIRMATION_BYTES: Record<Topology, number> = { 'single group': 0, sharded: 8 * 150 };
