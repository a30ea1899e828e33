import { DamagedRowError } from '../../kernel/storage/storage.ts';
import { damageOf } from '../../replication/catch-up/row-repair.ts';
import type { Replica } from '../../replication/replica.ts';
import { notExecuted } from '../api/calls/errors.ts';
import { until } from '../api/calls/retry.ts';
import { isIndexDamage } from '../machine/damage.ts';
import { REPLICA } from '../machine/process-names.ts';
import type { Environment } from './environment.ts';
import type { MemberContext } from './keyspace/keyspace.ts';

/** Maximum wait for a row repair. After that, the client is better off trying another member. */
const REPAIR_TIMEOUT_MS = 1_000;

/**
 * Handles an error from reading the core replica's storage, and returns the error for the reader. If a row is damaged
 * and can be repaired, starts the repair and returns an error that clients retry.
 */
export function repairIfDamaged(error: unknown, { node, core }: Pick<MemberContext, 'node' | 'core'>): unknown {
  if (!(error instanceof DamagedRowError) || (core.isAlone && !isIndexDamage(error))) return error;
  node.deliver(REPLICA, { type: 'damaged', row: error.row, ...(!error.isLost && { isRead: true }) });
  return notExecuted(error.message);
}

/** Waits for the repair of a row that a read has just reported. Returns whether the read is worth repeating. */
export async function waitForRepair(
  row: string,
  { learner }: Replica,
  environment: Environment,
  isCancelled: () => boolean,
): Promise<boolean> {
  const isRepaired = (): boolean => damageOf(learner.storage, row) === null;
  return until(environment, isRepaired, { timeoutMs: REPAIR_TIMEOUT_MS, isCancelled });
}
