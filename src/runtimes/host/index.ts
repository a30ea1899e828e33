/**
 * The host runs processes on this machine: sockets, timers, a write-ahead log and a storage engine, all of one node in
 * one data directory.
 */

export type { Refusal } from './connection.ts';
export * from './deprecated/index.ts';
export type { Identity } from './directory.ts';
export { DirectoryError, type DirectoryErrorCode, ownerOf } from './directory.ts';
export type { Disk, DurableFile } from './disk.ts';
export type { DurableStorage, StorageEngine } from './durable-storage.ts';
export { type Endpoint, formatEndpoint, parseEndpoint, resolveEndpoint } from './endpoint.ts';
export type { RecordingOptions } from './flight-recorder.ts';
export type { Verdict } from './handshake.ts';
export { type ClusterNames, describeCluster } from './handshake.ts';
export { Host, type HostOptions, NodeStartError } from './host.ts';
export { ListenError, ListenError as DatagramLinkError, type ListenErrorCode } from './listen-error.ts';
export { LmdbEngine, StorageOpenError } from './lmdb-engine.ts';
export { STORAGE_KEY_BYTES_MAX, StorageKeyError } from './lmdb-storage.ts';
export type { HolderDetails } from './lock.ts';
export { DirectoryHeldError } from './lock.ts';
export type { Log } from './log.ts';
export type { ServerTls } from './tls.ts';
export type { PeerOptions, Place, Traffic } from './transport.ts';
export { MessageTooLargeError, type TransportMetrics } from './transport.ts';
export type { UdpLink } from './udp-link.ts';
export { type Damage, WalCorruptError, WalMissingError, WalWriteError } from './wal-errors.ts';
