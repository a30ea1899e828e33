/**
 * Programs written for version 0.1 make exactly-once calls to the store without installing the `exactlyOnce()`
 * interceptor, which is now required. This client installs it for them.
 */
import type { DescService } from '@bufbuild/protobuf';
import type { ClientInterceptor, OutgoingCall } from '../../rpc/call.ts';
import { RejectedError } from '../../rpc/errors.ts';
import { createClient, methodName } from '../../rpc/stub.ts';
import { KeyValue } from '../../rpc/stubs/key_value_pb.ts';
import { RpcClient as CurrentClient, lookUpServers, type RpcClientOptions } from '../rpc/client.ts';

type Next = Parameters<ClientInterceptor>[1];

const STORE_METHODS = new Set(KeyValue.methods.map((method) => methodName(KeyValue, method)));

/** An RPC client for one server. Supports any number of concurrent calls. */
export class RpcClient extends CurrentClient {
  #fallback: NativeFallback | null = null;

  /** @throws UnreachableError  if no server has an address; OptionError, ListenError, DirectoryError, DirectoryHeldError */
  static override async open(options: RpcClientOptions): Promise<RpcClient> {
    const fallback = new NativeFallback();
    const interceptors = [...(options.interceptors ?? []), fallback.intercept];
    const client = new RpcClient(await CurrentClient.openParts({ ...options, interceptors }));
    client.#fallback = fallback;
    return client;
  }

  override async close(): Promise<void> {
    await super.close();
    await this.#fallback?.close();
  }
}

/**
 * Looks up a service by name and opens a client that fails over between its addresses. The options also apply to the
 * client that does the lookup, except for `identity`, which two clients must not share.
 * @throws CallError  if the lookup fails; also the errors of `RpcClient.open`
 */
export async function openByName(
  service: DescService,
  { naming, ...options }: Omit<RpcClientOptions, 'server'> & { readonly naming: RpcClientOptions['server'] },
): Promise<RpcClient> {
  return await RpcClient.open({ ...options, server: await lookUpServers(service, { ...options, naming }) });
}

/**
 * Reroutes exactly-once `KeyValue` calls through the store's native-protocol client. It starts doing so when the RPC
 * server refuses to open a session and reports the client addresses of a store.
 */
class NativeFallback {
  #native: (ClientInterceptor & AsyncDisposable) | null = null;
  #isClosed = false;

  readonly intercept: ClientInterceptor = async (call, next) => {
    if (call.options.semantics !== 'exactlyOnce' || !STORE_METHODS.has(call.method)) return next(call);
    if (this.#native !== null && !this.#isClosed) return this.#native(call, next);
    const deadlineMs = performance.now() + (call.options.timeoutMs ?? Number.POSITIVE_INFINITY);
    const remaining = (): OutgoingCall => ({
      ...call,
      options: { ...call.options, timeoutMs: deadlineMs - performance.now() },
    });
    try {
      return await next(call);
    } catch (error) {
      // Fall back only if the server refused to open a session, which shows as a rejection caused by another rejection.
      // In that case the call itself was never sent, so it is safe to send it another way.
      if (!(error instanceof RejectedError && error.cause instanceof RejectedError)) throw error;
      const endpoints = await storeEndpoints(remaining(), next);
      if (endpoints.length === 0) throw error;
      const { exactlyOnce } = await import('../../store/adapters/request-reply.ts');
      if (this.#isClosed) throw error;
      this.#native ??= exactlyOnce(endpoints);
      return this.#native(remaining(), next);
    }
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#native?.[Symbol.asyncDispose]();
  }
}

/** Fetches the cluster's client endpoints from the server. Returns an empty list if the server is not a store. */
async function storeEndpoints({ options }: OutgoingCall, next: Next): Promise<readonly string[]> {
  const server = createClient(KeyValue, {
    call: (method, body) => next({ method, body, options: { ...options, semantics: 'atLeastOnce' } }),
  });
  try {
    return (await server.status({})).endpoints;
  } catch (error) {
    if (error instanceof RejectedError) return [];
    throw error;
  }
}
