import type { Interceptor, Requester } from '@grpc/grpc-js';
import { defer } from '../../../runtimes/host/time.ts';
import { inBackground } from '../kv/traces.ts';
import { grpc } from './grpc-library.ts';

const ENDS_PER_TURN = 250;

/**
 * Returns an interceptor that spreads the termination of its streams over several turns of the event loop. A lost
 * connection ends all its streams at once, and grpc-js builds several errors for each. That could block the event loop
 * until the client's leases expire.
 */
export function pacedStreamEnds(): Interceptor {
  /** Callbacks that each end one stream whose status has arrived. */
  const pending: (() => void)[] = [];
  const endSome = (): void => {
    const batch = pending.splice(0, ENDS_PER_TURN);
    if (pending.length > 0) defer(endSome);
    for (const end of batch) end();
  };
  const requester: Requester = {
    start: (metadata, _listener, start) =>
      start(metadata, {
        onReceiveStatus: (status, deliver) => {
          if (pending.push(() => deliver(status)) === 1) inBackground(() => defer(endSome));
        },
      }),
  };
  return (options, nextCall) => new grpc.InterceptingCall(nextCall(options), requester);
}
