export { chain, type Make } from '../../compat/protocols/fixed-chain.ts';
export * from '../../protocols/chain-replication/index.ts';
