import { UnavailableError } from '../../api/calls/errors.ts';
import { DeleteRequest, TxnRequest } from '../../api/kv_pb.ts';
import { lockService } from '../../api/lock_pb.ts';
import { NO_BYTES } from '../../api/wire.ts';
import type { Member } from '../api.ts';
import { acquireEntry, coordinationRegistrar, queueStore } from './coordination.ts';
import { HeaderCache } from './header.ts';
import type { ServiceRegistry } from './registry.ts';

/**
 * Serves etcd's Lock service.
 * @returns a function that fails all waiting calls at shutdown, so that their clients retry on another member
 */
export function serveLock(registry: ServiceRegistry, member: Member): () => void {
  const shutdown = new AbortController();
  const headerCache = new HeaderCache(member);
  const serve = coordinationRegistrar(registry, headerCache);

  serve(lockService.lock, async ({ name, lease }, caller) => {
    const waiter = { ...caller, signal: AbortSignal.any([caller.signal.toAbortSignal(), shutdown.signal]) };
    const { key, revision } = await acquireEntry(member, { name, lease, value: NO_BYTES }, waiter);
    return { key, revision };
  });
  serve(lockService.unlock, async ({ key }, caller) => {
    const { revision } = await queueStore(member, caller).commit(
      TxnRequest.of({ success: [DeleteRequest.of({ key })] }),
    );
    return { revision };
  });

  return () => shutdown.abort(new UnavailableError('the member is shutting down'));
}
