import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { ListenError } from '../../runtimes/host/net/listen-error.ts';
import { type RequestReplyOptions, serveRequestReply as serveCurrent } from '../../store/server/request-reply.ts';
import { RpcServer, type RpcServerOptions } from '../rpc/server.ts';

/** Serves a member's store over request-reply, also to clients that use TCP or the wire format of version 0.1. */
export function serveRequestReply(options: RequestReplyOptions): Promise<RpcServer> {
  return serveCurrent(options, listenForRequests);
}

/** Opens a request-reply server on UDP and TCP. TCP is deprecated, so it is skipped if its port is in use. */
function listenForRequests(at: Endpoint, options: Omit<RpcServerOptions, 'listen'>): Promise<RpcServer> {
  return RpcServer.open({ ...options, listen: { udp: at, tcp: at } }).catch((error: unknown) => {
    if (!(error instanceof ListenError)) throw error;
    return RpcServer.open({ ...options, listen: { udp: at } });
  });
}
