/** Rejects a handler's attempts to re-add or cancel its own job in the transaction that completes the job. */
import { compareBytes } from '../../../../api/byte-string.ts';
import type { Operation } from '../../../../api/kv_pb.ts';
import { toKey } from '../../../../client/kv/bytes.ts';
import { RefusedError } from '../../../../client/kv/errors.ts';
import type { JobKeys } from '../../records/job-keys.ts';

/**
 * Throws if the operations add or cancel a job with this job's id. The id is still in use when they run, so a new job
 * would be dropped as a duplicate, and a cancellation would give the job a second outcome.
 */
export function refuseOwnId(keys: JobKeys, id: string, operations: readonly Operation[]): void {
  if (operations.length === 0) return;
  const body = toKey(keys.body(id));
  if (hasWrite(operations, 'put', body)) {
    const remedy = `give the next job another id, such as '${id}/2', or add it to another queue`;
    const reason = 'because an id stays taken after its job has completed';
    throw new RefusedError('duplicateKey', `job '${id}' cannot add a job with its own id, ${reason}: ${remedy}`);
  }
  if (hasWrite(operations, 'delete', body) && hasWrite(operations, 'put', toKey(keys.outcome(id)))) {
    const remedy = 'leave out cancel(). To run the job again later, call job.retryAfter(), not changeDelay()';
    throw new RefusedError(
      'duplicateKey',
      `job '${id}' cannot cancel itself in the transaction that completes it: ${remedy}`,
    );
  }
}

function hasWrite(operations: readonly Operation[], type: 'put' | 'delete', key: Uint8Array): boolean {
  return operations.some((operation) =>
    operation.type === 'txn'
      ? hasWrite(operation.success, type, key)
      : operation.type === type && compareBytes(operation.key, key) === 0,
  );
}
