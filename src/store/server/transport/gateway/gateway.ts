/**
 * The JSON gateway: etcd's API as JSON over HTTP, under `/v3/` and `/v3beta/`.
 *
 * It is a transport like gRPC. It converts each request to protobuf and dispatches it through the same method table, so
 * the services, authentication and metrics are shared.
 */
import { countRefusal } from '../../../../runtimes/host/net/refusals.ts';
import { checkOrigin, type HostCheck } from '../../../api/security/host-check.ts';
import { status } from '../../../api/status-codes.ts';
import { Failure, type MethodTable } from '../call.ts';
import type { Exchange } from '../http/exchange.ts';
import type { ExchangeHandler } from '../http/server.ts';
import { messageBytesMax } from '../limits.ts';
import { JsonCall } from './call.ts';
import { respondWithError } from './errors.ts';
import { routes } from './schema.ts';

const PREFIX = /^\/v3(?:beta)?\//;
const NOT_FOUND = new Failure(status.NOT_FOUND, 'Not Found');
const METHOD_NOT_ALLOWED = new Failure(status.UNIMPLEMENTED, 'Method Not Allowed');

export function jsonGateway(methods: MethodTable, checkHost: HostCheck): ExchangeHandler {
  return (exchange, { pathname }) => {
    if (!PREFIX.test(pathname)) return false;
    const refusal = checkBrowser(exchange, checkHost);
    const route = routes.get(pathname.replace(PREFIX, ''));
    if (refusal !== null) respondWithError(exchange, refusal);
    else if (route === undefined) respondWithError(exchange, NOT_FOUND);
    else if (exchange.method !== 'POST') respondWithError(exchange, METHOD_NOT_ALLOWED);
    else {
      const call = new JsonCall(exchange, route, messageBytesMax(methods));
      // The new call may have exceeded the memory budget, which closes the connection.
      if (call.isOpen) methods.dispatch(route.method, call);
    }
    return true;
  };
}

/**
 * Rejects cross-origin browser requests (CSRF). Any page may POST to any address without a preflight, but its browser
 * then sends `Origin`. Requiring a JSON content type would force a preflight too, but `curl -d` does not send that
 * type.
 */
function checkBrowser({ host, headers, isSecure }: Exchange, checkHost: HostCheck): Failure | null {
  const origin = headers.get('origin');
  const refusal =
    origin === undefined ? checkHost(host) : (checkOrigin(origin, host, isSecure) ?? checkHost(host, true));
  if (refusal === null) return null;
  countRefusal('http', 'permissionDenied');
  return new Failure(status.PERMISSION_DENIED, `coterie: ${refusal.trimEnd()}`);
}
