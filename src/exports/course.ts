/** `coterie/course`: what a teacher needs to write a graded lab. See docs/lab/new-labs.md. */
export type { Cluster, Deadline, NetworkConditions, ObservedMessage, SearchOptions } from '../lab/course/cluster.ts';
export { checkKeyValueReply, keyValueModel, kv, randomRequests } from '../lab/course/key-value.ts';
export type { Body, Lab, LabTest, NodeConfig, TextSource, Variation } from '../lab/course/lab.ts';
export { lab as consensusLab } from '../lab/course/labs/consensus/index.ts';
export { lab as primaryBackupLab } from '../lab/course/labs/primary-backup/index.ts';
export { lab as rpcLab } from '../lab/course/labs/rpc.ts';
export { lab as shardingLab } from '../lab/course/labs/sharding/index.ts';
export { type RandomFaultKind, type RandomFaultOptions, randomFaults } from '../lab/course/random-faults.ts';
export type { Kill, RealCluster, RealRun } from '../lab/course/real-run/definition.ts';
