/** The whole protocol, which `rpc/` and its public types refer to as the namespace `protocol`. */
export * from './agreement.ts';
export * from './client.ts';
export * from './messages.ts';
export type { KnownClient } from './reply-cache.ts';
export { CLIENT_BYTES, ENTRY_BYTES, type Entry, keyOf, ReplyCache } from './reply-cache.ts';
export * from './server.ts';
export * from './spec.ts';
