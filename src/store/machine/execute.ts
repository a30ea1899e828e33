/** Executes the store's replicated commands. Everything here must be deterministic. */
import { assert } from '../../kernel/assert.ts';
import type { Moment, Outcome } from '../../replication/state-machine.ts';
import { toByteString } from '../api/byte-string.ts';
import type { IncrementRequest, InternalCommand, StoreRefusal } from '../api/command_pb.ts';
import { isReservedId } from '../api/deadline.ts';
import type { CompactRequest } from '../api/kv_pb.ts';
import type { LeaseGrantRequest } from '../api/lease_pb.ts';
import { LEASES_MAX } from '../api/lease-limit.ts';
import { RESERVED_LEASE, refuse } from '../api/refusal.ts';
import { setAlarm } from './alarms.ts';
import type { Auth } from './auth/auth.ts';
import { TRUSTED } from './auth/principal.ts';
import { changesUsers } from './auth/users.ts';
import { decodeCommand, decodeInternalCommand } from './decode.ts';
import { grantedTtlSeconds, type Leases } from './lease/leases.ts';
import type { Compaction } from './mvcc/compaction.ts';
import { LATEST } from './mvcc/index-nodes.ts';
import type { Versions } from './mvcc/versions.ts';
import { incrementOutcome } from './outcome.ts';
import { put } from './requests.ts';
import { decimalIn, isInt64, isSafeInteger, toDecimal } from './txn/decimal.ts';
import { type Change, LeasedKeys, Transaction, type TxnRules } from './txn/transaction.ts';
import { needsSpace } from './validate.ts';

/** The parts of a `StoreMachine` that commands read and write. */
export interface StoreState {
  readonly versions: Versions;
  readonly leases: Leases;
  readonly auth: Auth;
  readonly compaction: Compaction;
  alarms: readonly bigint[];
  transaction: Transaction | null;
  wakeWatches(): void;
}

/** Result of one step of a command. Null means that the command needs another step. */
export type StepResult = Outcome | StoreRefusal | null;

/** Executes the next step of a command, and appends its writes to `changes`. */
export function executeCommand(
  store: StoreState,
  command: Uint8Array,
  changes: Change[],
  at: Moment,
  rules: TxnRules,
): StepResult {
  if (store.transaction !== null) return runTransaction(store, store.transaction, changes, rules);
  const { versions, leases, auth } = store;
  const request = decodeCommand(command);
  if (request === null) {
    const internal = at.principal === TRUSTED ? decodeInternalCommand(command) : null;
    return internal === null ? refuse('malformedRequest') : executeInternal(store, internal, changes, at, rules);
  }
  const refusal = auth.authorize(at.principal, request, store);
  if (refusal !== null) return refusal;
  if (store.alarms.length > 0 && needsSpace(request)) return refuse('noSpace');
  switch (request.type) {
    case 'auth':
      if (changesUsers(request)) store.wakeWatches(); // rechecks each watch's permissions
      return auth.execute(request, at, versions.storage) ?? [versions.revision];
    case 'compact':
      return compact(store, request);
    case 'setAlarm':
      store.alarms = setAlarm(request, versions.storage);
      return [versions.revision];
    case 'increment':
      return increment(store, request, changes, rules);
    case 'leaseGrant':
      return grantLease(store, request, at.slot);
    case 'leaseRevoke':
      if (leases.deadlines.isLive(request.id, at.timeMs, versions)) return RESERVED_LEASE;
      if (!leases.isRevocable(request)) return refuse('leaseNotFound');
      return runTransaction(store, new Transaction(new LeasedKeys(request.id)), changes, rules);
    case 'leaseKeepAlive':
    case 'leaseTimeToLive':
    case 'leases':
      return refuse('malformedRequest');
    default:
      return runTransaction(store, new Transaction(request), changes, rules);
  }
}

function executeInternal(
  store: StoreState,
  { leaseCheckpoints, enableDeadlines, expireKeys }: InternalCommand,
  changes: Change[],
  at: Moment,
  rules: TxnRules,
): StepResult {
  const { versions, leases } = store;
  if (leaseCheckpoints === null && !enableDeadlines && !expireKeys) return refuse('malformedRequest');
  if (leaseCheckpoints !== null) leases.executeCheckpoints(leaseCheckpoints, versions.storage);
  if (enableDeadlines && leases.canEnableDeadlines(versions.storage)) leases.deadlines.enable(versions.storage);
  leases.deadlines.findEarliest(versions);
  const batch = expireKeys ? leases.deadlines.nextBatch(at.timeMs, versions) : null;
  if (batch === null) return [versions.revision];
  return runTransaction(store, new Transaction(new LeasedKeys(batch.from, batch.to)), changes, rules);
}

/**
 * Executes the next step of a transaction. The transaction is saved in `store.transaction`, so that the following step
 * can resume it.
 */
export function runTransaction(
  store: StoreState,
  transaction: Transaction,
  changes: Change[],
  rules: TxnRules,
): StepResult {
  const { versions } = store;
  store.transaction = transaction;
  const { keysPerStep, longCommandSteps } = versions.limits;
  if (transaction.stepCount >= longCommandSteps && store.leases.dropCheckpoints(keysPerStep, versions.storage))
    return null;
  const outcome = transaction.execute(versions, rules, changes, keysPerStep);
  transaction.stepCount += 1;
  // Revoking a lease deletes its keys over several steps. The lease itself is removed only in the last step, so that it
  // disappears for readers at the same time as its keys.
  const { revokedLease } = transaction;
  if (outcome !== null && revokedLease !== null) store.leases.remove(revokedLease, versions.storage);
  return outcome;
}

function grantLease({ leases, versions }: StoreState, request: LeaseGrantRequest, slot: number): StepResult {
  // Do not return `leaseExists`: the `copy` command of version 0.10 would then attach keys to the source store's
  // deadline ids.
  if (leases.deadlines.isEnabled && isReservedId(request.id)) return RESERVED_LEASE;
  if (leases.has(request.id)) return refuse('leaseExists');
  if (leases.size >= LEASES_MAX) return refuse('tooManyLeases');
  leases.grant(request.id, grantedTtlSeconds(request), slot, versions.storage);
  return [versions.revision];
}

function increment(store: StoreState, request: IncrementRequest, changes: Change[], rules: TxnRules): StepResult {
  const { key, by, safeInteger, mustExist } = request;
  const { versions } = store;
  const before = versions.index.find(toByteString(key), LATEST);
  if (before === undefined && mustExist) return refuse('keyNotFound');
  const current = before === undefined ? 0n : decimalIn(versions.read(before).value);
  if (current === null) return refuse('notANumber');
  const value = current + by;
  if (!(safeInteger ? isSafeInteger(value) : isInt64(value))) return refuse('numberTooLarge');
  const write = put(key, toDecimal(value), { ignoreLease: before !== undefined });
  const outcome = runTransaction(store, new Transaction(write), changes, rules);
  assert(outcome !== null, 'a single put must finish in one step');
  return 'type' in outcome ? outcome : incrementOutcome(versions.revision, value);
}

function compact({ compaction, versions }: StoreState, { revision }: CompactRequest): StepResult {
  if (revision <= compaction.revision) return refuse('compacted');
  if (revision > versions.revision) return refuse('futureRevision');
  compaction.begin(revision, versions);
  return [versions.revision];
}
