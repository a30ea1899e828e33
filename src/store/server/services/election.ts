import { UnavailableError } from '../../api/calls/errors.ts';
import { entryExists, observeFirstWaiter } from '../../api/calls/wait-queue.ts';
import { electionService, LeaderResponse } from '../../api/election_pb.ts';
import { PutRequest, TxnRequest } from '../../api/kv_pb.ts';
import { status } from '../../api/status-codes.ts';
import type { Member } from '../api.ts';
import { acquireEntry, coordinationFailure, coordinationRegistrar, deleteEntry, queueStore } from './coordination.ts';
import { Failure } from './failure.ts';
import { HeaderCache } from './header.ts';
import type { ServiceRegistry } from './registry.ts';

const MISSING_LEADER = new Failure(status.UNKNOWN, '"leader" field must be provided');
const NOT_LEADER = new Failure(status.UNKNOWN, 'election: not leader', { type: 'rejected', why: 'not leader' });
const NO_LEADER = new Failure(status.UNKNOWN, 'election: no leader');

/**
 * Serves etcd's Election service.
 * @returns a function that fails all waiting campaigns at shutdown, so that their clients retry on another member
 */
export function serveElection(registry: ServiceRegistry, member: Member): () => void {
  const shutdown = new AbortController();
  const headerCache = new HeaderCache(member);
  const serve = coordinationRegistrar(registry, headerCache);

  serve(electionService.campaign, async ({ name, lease, value }, caller) => {
    const waiter = { ...caller, signal: AbortSignal.any([caller.signal.toAbortSignal(), shutdown.signal]) };
    const { revision, ...leader } = await acquireEntry(member, { name, lease, value }, waiter);
    return { revision, leader: { name, ...leader } };
  });
  serve(electionService.proclaim, async ({ leader, value }, caller) => {
    if (leader === null) return MISSING_LEADER;
    const success = [PutRequest.of({ key: leader.key, value, lease: leader.lease })];
    const { succeeded, revision } = await queueStore(member, caller).commit(
      TxnRequest.of({ compares: [entryExists(leader)], success }),
    );
    return succeeded ? { revision } : NOT_LEADER;
  });
  serve(electionService.resign, async ({ leader }, caller) => {
    if (leader === null) return MISSING_LEADER;
    const { revision } = await deleteEntry(member, leader, caller);
    return { revision };
  });
  serve(electionService.leader, async ({ name }, caller) => {
    const { value } = await observeFirstWaiter(queueStore(member, caller), name).next();
    return value?.first ? { revision: value.revision, kv: value.first } : NO_LEADER;
  });

  registry.serverStream(electionService.observe, async function* ({ name }, caller) {
    try {
      for await (const { revision, first } of observeFirstWaiter(queueStore(member, caller), name)) {
        if (first !== null) yield headerCache.withHeader(LeaderResponse.of({ revision, kv: first }));
      }
    } catch (error) {
      yield coordinationFailure(error, registry);
    }
  });
  return () => shutdown.abort(new UnavailableError('the member is shutting down'));
}
