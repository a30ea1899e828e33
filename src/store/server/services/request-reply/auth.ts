import type { ServerInterceptor } from '../../../../rpc/call.ts';
import { RejectedError } from '../../../../rpc/errors.ts';
import { countRefusal } from '../../../../runtimes/host/net/refusals.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import { refuse } from '../../../api/refusal.ts';
import type { Member } from '../../api.ts';
import { accessRule } from '../auth/rules.ts';
import type { CallCounts } from '../call-counts.ts';

/** The type of store request under which each write method is counted and logged. */
const WRITES = new Map<string, StoreRequest['type']>([
  ['coterie.KeyValue/Put', 'put'],
  ['coterie.KeyValue/Remove', 'delete'],
  ['coterie.KeyValue/Wipe', 'delete'],
  ['coterie.KeyValue/CompareAndSet', 'txn'],
  ['coterie.KeyValue/Increment', 'increment'],
]);

/** Request-reply carries no credentials, so while authentication is enabled only public methods can be called. */
export function rejectAnonymousCalls({ auth }: Member, calls?: CallCounts): ServerInterceptor {
  return (call, next) => {
    if (!auth.state.isEnabled || accessRule(call.method) === 'anybody') return next(call);
    countRefusal('requestReply', 'unauthenticated');
    const type = WRITES.get(call.method);
    if (type !== undefined) calls?.forRequest({ type }).reject(call.from, refuse('noUser'));
    const remedy = "use connect() with a user and password, or 'coterie get' and 'coterie put' with --user";
    return Promise.reject(
      new RejectedError(`authentication is enabled, but request-reply cannot carry credentials: ${remedy}`),
    );
  };
}
