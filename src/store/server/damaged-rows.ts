import { DamagedRowError } from '../../kernel/storage.ts';
import { notExecuted } from '../api/calls/errors.ts';
import { isIndexDamage } from '../machine/damage.ts';
import { REPLICA } from '../machine/process-names.ts';
import type { MemberContext } from './keyspace/keyspace.ts';

/**
 * Handles an error from reading the core replica's storage, and returns the error for the reader. If a row is damaged
 * and can be repaired, starts the repair and returns an error that clients retry.
 */
export function repairIfDamaged(error: unknown, { node, core }: Pick<MemberContext, 'node' | 'core'>): unknown {
  if (!(error instanceof DamagedRowError) || (core.isAlone && !isIndexDamage(error))) return error;
  node.deliver(REPLICA, { type: 'damaged', row: error.row, isRead: true });
  return notExecuted(error.message);
}
