/**
 * RPC over UDP. It runs the client and server state machines of `protocols/request-reply` on real sockets, and adds
 * integrity checks, fragmentation, typed stubs from `.proto` files, interceptors and a naming service.
 */

export * from '../compat/rpc/index.ts';
export { requestReply as protocol } from '../protocols/index.ts';
export { formatEndpoint } from '../runtimes/host/index.ts';
export type {
  CallOptions,
  ClientInterceptor,
  IncomingCall,
  MethodDefinition,
  OutgoingCall,
  ServerInterceptor,
  ServiceDefinition,
} from './call.ts';
export type { Caller } from './client.ts';
export * from './errors.ts';
export * from './interceptors.ts';
export { lookup, NameTable, namingService, type Registered, Registration } from './naming.ts';
export type { NetworkCounters } from './node.ts';
export { OptionError, type OptionErrorCode } from './options.ts';
export { sessionService } from './sessions.ts';
export type { ServeOptions } from './stub.ts';
export { type Client, createClient, createService, type Handlers, methodName } from './stub.ts';
export { KeyValue } from './stubs/key_value_pb.ts';
export { Naming } from './stubs/naming_pb.ts';
