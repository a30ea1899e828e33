import type { Interceptor, Requester } from '@grpc/grpc-js';
import { defer } from '../../../runtimes/host/time.ts';
import { inBackground } from '../kv/traces.ts';
import { grpc } from './grpc-library.ts';

const ENDS_PER_TURN = 250;

/**
 * Returns an interceptor that spreads the ends of its streams over turns of the event loop. A lost connection ends all
 * its streams at once, and grpc-js builds several errors for each. The client's leases could expire meanwhile.
 */
export function pacedStreamEnds(): Interceptor {
  /** Ends each stream whose status has arrived. */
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
