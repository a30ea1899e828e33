import type { Method } from '../../api/codec.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import { isStaleRead } from '../../machine/validate.ts';
import type { Member } from '../api.ts';
import { TimeSlicer } from '../keyspace/time-slicer.ts';
import { countAuthRefusal } from './auth/authenticator.ts';
import { EncodedChunks, encodeInSlices, isLong } from './encode-slices.ts';
import { refusalFailure } from './failure.ts';
import { HeaderCache } from './header.ts';
import type { ServiceRegistry } from './registry.ts';
import { refusalWhileCutOff } from './require-leader.ts';

type StoreMethodRegistrar = <Request extends StoreRequest>(method: Method<Request, ResponseTo<Request>>) => void;

/**
 * Returns a function that registers a unary method, such as Put, whose request the store executes without conversion.
 * This is the hot path: the request's bytes go into the log unchanged, and a large response is encoded in slices.
 */
export function storeMethodRegistrar(registry: ServiceRegistry, member: Member): StoreMethodRegistrar {
  const headerCache = new HeaderCache(member);
  const slicer = new TimeSlicer({ environment: member.environment });
  return (method) => {
    registry.unary(method, async (request, caller) => {
      const { signal, timeoutMs, encoded, ended, principal, client } = caller;
      caller.waitsForLeader = !isStaleRead(request);
      const refusal = caller.waitsForLeader ? refusalWhileCutOff(member) : null;
      if (refusal !== null) return refusal;
      const options = { signal, encoded, ended, principal, client, timeoutMs };
      const response = await member.call(request, options);
      if (isRefused(response)) return refusalFailure(countAuthRefusal('grpc', response));
      const withHeader = headerCache.withHeader(response);
      if (!isLong(withHeader)) return withHeader;
      return new EncodedChunks(await slicer.run(encodeInSlices(withHeader), signal), withHeader);
    });
  };
}
