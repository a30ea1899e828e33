import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import type { CallOptions, ClientInterceptor } from '../../rpc/call.ts';
import type { Caller } from '../../rpc/client.ts';
import { CallError, CancelledError, RejectedError, UnknownOutcomeError, UnreachableError } from '../../rpc/errors.ts';
import { createClient, methodName } from '../../rpc/stub.ts';
import { KeyValue } from '../../rpc/stubs/key_value_pb.ts';
import type { NativeBackend } from '../client/backends/native.ts';
import { type ConnectOptions, checkConnectOptions, connectNatively } from '../client/connection.ts';
import { UnavailableError } from '../client/kv/errors.ts';
import { keyHandlers } from '../server/services/request-reply/key-value-service.ts';

const METHODS = new Map(KeyValue.methods.map((method) => [methodName(KeyValue, method), method]));

/**
 * Returns a client interceptor that sends `exactlyOnce` calls of the `KeyValue` service through the store's native
 * client, which deduplicates retries across failovers. Its connections do not keep the process alive; dispose of the
 * interceptor to close them.
 *
 * @param endpoints  client addresses of the members, each `host:port`. Default: those that the RPC server reports.
 */
export function exactlyOnce(
  endpoints?: readonly string[],
  options: ConnectOptions = {},
): ClientInterceptor & AsyncDisposable {
  checkConnectOptions('exactlyOnce()', endpoints ?? [], options);
  let backend: NativeBackend | null = null;
  const intercept: ClientInterceptor = async (call, next) => {
    const method = METHODS.get(call.method);
    if (call.options.semantics !== 'exactlyOnce' || method === undefined) return next(call);
    // Calls the RPC server with at-least-once semantics. It is used for the methods that access no keys, such as
    // `Status`, which are idempotent and need no deduplication.
    const server: Caller = {
      call: (method, body) => next({ method, body, options: { ...call.options, semantics: 'atLeastOnce' } }),
    };
    const handler = HANDLERS[method.localName];
    if (handler === undefined) return server.call(call.method, call.body);
    const deadlineMs = performance.now() + (call.options.timeoutMs ?? Number.POSITIVE_INFINITY);
    if (backend === null) {
      const found = endpoints ?? (await discoverEndpoints(server, call.method));
      backend ??= connectNatively(found, options);
    }
    // A call without a deadline would retry a failing TLS handshake forever, so check for that failure first.
    const why = Number.isFinite(deadlineMs) ? null : await backend.findTlsFailure(call.options.signal);
    if (why !== null)
      throw new UnreachableError(`${call.method} was not executed: cannot connect to a member: ${why}`, false, {
        why: `cannot connect to a member: ${why}`,
      });
    const reply = await handler(fromBinary(method.input, call.body), { ...call.options, backend, deadlineMs }).catch(
      (error: unknown) => rethrow(error, call.method, call.options),
    );
    return toBinary(method.output, create(method.output, reply));
  };
  return Object.assign(intercept, { [Symbol.asyncDispose]: async () => backend?.close() });
}

type NativeCall = CallOptions & { readonly backend: NativeBackend; readonly deadlineMs: number };
type Handler = (request: unknown, call: NativeCall) => Promise<Record<string, unknown>>;

// The cast is safe because the service descriptor pairs each request type with its handler.
const HANDLERS = keyHandlers<NativeCall>((request, { backend, signal, deadlineMs }) =>
  backend.callNatively(request, signal, deadlineMs),
) as unknown as Readonly<Record<string, Handler>>;

async function discoverEndpoints(server: Caller, method: string): Promise<readonly string[]> {
  const { endpoints } = await createClient(KeyValue, server)
    .status({})
    .catch((cause: Error) => {
      if (cause instanceof RejectedError) throw cause;
      throw new UnreachableError(`${method} was not executed: ${cause.message}`, false, { cause, why: cause.message });
    });
  if (endpoints.length > 0) return endpoints;
  const why = 'the server reported no client addresses; pass them to exactlyOnce()';
  throw new UnreachableError(`${method} was not executed: ${why}`, false, { why });
}

/** Rethrows a store error as the matching RPC `CallError`. */
function rethrow(cause: unknown, method: string, { signal }: CallOptions): never {
  if (signal?.aborted) throw new CancelledError(`${method} was cancelled`, true, { cause: signal.reason });
  if (cause instanceof CallError || !(cause instanceof Error)) throw cause;
  if (cause instanceof UnavailableError) throw new UnreachableError(`${method} was ${cause.message}`, false, { cause });
  throw new UnknownOutcomeError(`${method}: ${cause.message}`, true, { cause });
}
