import { RpcServer, type RpcServerOptions } from '../rpc/server.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { ListenError } from '../../runtimes/host/net/listen-error.ts';

/** Opens a request-reply server on UDP and TCP. TCP is deprecated, so it is skipped if its port is in use. */
export function listenForRequests(at: Endpoint, options: Omit<RpcServerOptions, 'listen'>): Promise<RpcServer> {
  return RpcServer.open({ ...options, listen: { udp: at, tcp: at } }).catch((error: unknown) => {
    if (!(error instanceof ListenError)) throw error;
    return RpcServer.open({ ...options, listen: { udp: at } });
  });
}
