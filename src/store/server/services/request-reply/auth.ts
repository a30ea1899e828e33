import type { ServerInterceptor } from '../../../../rpc/call.ts';
import { RejectedError } from '../../../../rpc/errors.ts';
import { countRefusal } from '../../../../runtimes/host/net/refusals.ts';
import type { Member } from '../../api.ts';
import { accessRule } from '../auth/rules.ts';

/** Request-reply carries no credentials, so while authentication is enabled only public methods can be called. */
export function rejectAnonymousCalls({ auth }: Member): ServerInterceptor {
  return (call, next) => {
    if (!auth.state.isEnabled || accessRule(call.method) === 'anybody') return next(call);
    countRefusal('requestReply', 'unauthenticated');
    const remedy = "use connect() with a user and password, or 'coterie get' and 'coterie put' with --user";
    return Promise.reject(
      new RejectedError(`authentication is enabled, but request-reply cannot carry credentials: ${remedy}`),
    );
  };
}
