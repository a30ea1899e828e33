/** `coterie/course`: what a teacher needs to write a graded lab. See docs/lab/new-labs.md. */
export type { Cluster, Deadline, NetworkConditions, ObservedMessage, SearchOptions } from './cluster.ts';
export { checkKeyValueReply, keyValueModel, kv, randomRequests } from './key-value.ts';
export type { Body, Lab, LabTest, NodeConfig, TextSource, Variation } from './lab.ts';
export { lab as consensusLab } from './labs/consensus/index.ts';
export { lab as primaryBackupLab } from './labs/primary-backup/index.ts';
export { lab as rpcLab } from './labs/rpc.ts';
export { lab as shardingLab } from './labs/sharding/index.ts';
export { type RandomFaultKind, type RandomFaultOptions, randomFaults } from './random-faults.ts';
