/** The entry point `coterie/rpc`: request-reply, with a client that can call the store exactly once. */
export * from '../../../rpc/index.ts';
export { openByName, RpcClient } from './deprecated/client.ts';
