/**
 * The entry point `coterie/rpc`. It exports the RPC library, with a client that supports exactly-once calls to the
 * store.
 */
export * from '../../../rpc/index.ts';
export { openByName, RpcClient } from '../../../compat/store/rpc-client.ts';
