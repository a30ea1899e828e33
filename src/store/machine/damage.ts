/**
 * Handles rows that fail their checksum or are missing. A damaged row of the index is repaired locally, by rebuilding the
 * index. A damaged data row fails the command if this is the only replica. With other replicas the error is rethrown,
 * because they would execute the command and the states would diverge.
 */
import { catchDamage, DamagedRowError } from '../../kernel/storage/storage.ts';
import type { Moment } from '../../replication/state-machine.ts';
import type { StoreRefusal } from '../api/command_pb.ts';
import { refuseDamaged } from '../api/refusal.ts';
import { INDEX } from './mvcc/index-nodes.ts';
import type { Versions } from './mvcc/versions.ts';

export class IndexRepair {
  /**
   * Key of the damaged index row that caused the last index rebuild, or null once it has been reported to the replica.
   */
  unreportedRow: string | null = null;

  /** Handles an error thrown by `work`. If the index is damaged, rebuilds it and runs `work` again. */
  recover<T>(error: unknown, versions: Versions, at: Pick<Moment, 'isAlone'>, work: () => T): T | StoreRefusal {
    if (!(error instanceof DamagedRowError)) throw error;
    if (!isIndexDamage(error)) return refuseIfAlone(error, at);
    this.rebuild(error, versions);
    return catchDamage(work, (other) => refuseIfAlone(other, at));
  }

  /** Runs `work`, and runs it again after a rebuild if the index is damaged. Any other damage is rethrown. */
  run<T>(versions: Versions, work: () => T): T {
    return catchDamage(work, (error) => {
      if (!isIndexDamage(error)) throw error;
      this.rebuild(error, versions);
      return work();
    });
  }

  private rebuild({ row }: DamagedRowError, versions: Versions): void {
    this.unreportedRow = row;
    versions.reindex();
  }
}

/** Returns whether the damaged row belongs to the index, which can be rebuilt from the data rows. */
export function isIndexDamage({ row }: DamagedRowError): boolean {
  return row.startsWith(INDEX);
}

/**
 * Turns a damaged data row into an error response if this replica is the only voter. Otherwise rethrows, because other
 * replicas would execute the command and the states would diverge. Index damage is always rethrown.
 */
export function refuseIfAlone(error: DamagedRowError, { isAlone = false }: Pick<Moment, 'isAlone'>): StoreRefusal {
  if (isAlone && !isIndexDamage(error)) return refuseDamaged(error);
  throw error;
}
