/**
 * Shares the work on a large transaction among the replicas in one process. Every participant gets the whole request, so
 * a node would otherwise decode and analyze it twice for each of its shards: at the prepare and at the commit.
 *
 * The caches are outside of any machine's state, and change no result. Nothing that they return may be modified.
 */
import { equalBytes } from '../../../kernel/data/equal.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { FORMAT_11_OPERATIONS_MAX, isLargeTransaction } from '../../api/transaction-size.ts';
import { decodeCommand } from '../../machine/decode.ts';

/**
 * The large transaction that was decoded last. The reference is weak, because the decoded request takes many times its
 * encoded size.
 */
let latest: WeakRef<{ readonly body: Uint8Array; readonly request: StoreRequest }> | null = null;

/**
 * Decodes the client request in the `body` of a command or query. Routers encode these bodies themselves, so malformed
 * bytes are unexpected and throw a `WireError`.
 */
export function decodeRequest(body: Uint8Array): StoreRequest {
  const mayBeLarge = body.length > FORMAT_11_OPERATIONS_MAX;
  const cached = mayBeLarge ? latest?.deref() : undefined;
  if (cached !== undefined && (cached.body === body || equalBytes(cached.body, body))) return cached.request;
  const request = decodeCommand(body) ?? StoreRequest.decode(body);
  if (mayBeLarge && isLargeTransaction(request)) latest = new WeakRef({ body, request });
  return request;
}

/** Returns a function that calls `derive` only once for each large transaction. */
export function cachedIfLarge<T extends object>(derive: (request: StoreRequest) => T): (request: StoreRequest) => T {
  const results = new WeakMap<StoreRequest, T>();
  return (request) => {
    const cached = results.get(request);
    if (cached !== undefined) return cached;
    const result = derive(request);
    if (isLargeTransaction(request)) results.set(request, result);
    return result;
  };
}
