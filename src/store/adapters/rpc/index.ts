/**
 * The entry point `coterie/rpc`. It exports the RPC library, with a client that supports exactly-once calls to the
 * store.
 */

export { openByName, RpcClient } from '../../../compat/store/rpc-client.ts';
export * from '../../../rpc/index.ts';
