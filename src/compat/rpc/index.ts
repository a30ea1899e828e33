/**
 * Exports an RPC client and server that also accept the deprecated options of version 0.1. See
 * docs/reference/deprecated.md.
 */
export { RpcClient, type RpcClientOptions } from './client.ts';
export { type ChannelCounters, RpcServer, type RpcServerOptions, type ServerStatus } from './server.ts';
export type { FragmentLimits, TransportKind } from './transports.ts';
