/**
 * The production runtime. `Host` runs the processes of one node on this machine, with TCP connections to its peers,
 * real timers, and a write-ahead log and storage engine in one data directory.
 */

export * from '../../compat/host/index.ts';
export type { Identity } from './directory/directory.ts';
export { DirectoryError, type DirectoryErrorCode, ownerOf } from './directory/directory.ts';
export type { HolderDetails } from './directory/lock.ts';
export { DirectoryHeldError } from './directory/lock.ts';
export type { Disk, DurableFile } from './disk.ts';
export type { DurableStorage, StorageEngine } from './durable-storage.ts';
export { Host } from './host.ts';
export type { HostOptions } from './host-options.ts';
export { LmdbEngine, StorageOpenError } from './lmdb/engine.ts';
export { STORAGE_KEY_BYTES_MAX, StorageKeyError } from './lmdb/storage.ts';
export type { Log } from './log.ts';
export type { Refusal } from './net/connection.ts';
export { type Endpoint, formatEndpoint, parseEndpoint, resolveEndpoint } from './net/endpoint.ts';
export type { RefusalVerdict, Verdict } from './net/handshake.ts';
export { type ClusterNames, describeCluster } from './net/handshake.ts';
export { ListenError, ListenError as DatagramLinkError, type ListenErrorCode } from './net/listen-error.ts';
export type { PeerEndpoints, PeerOptions, Place, Traffic } from './net/transport.ts';
export { MessageTooLargeError, type TransportMetrics } from './net/transport.ts';
export type { UdpLink } from './net/udp-link.ts';
export { NodeStartError } from './node-start-error.ts';
export type { RecordingOptions } from './recording/flight-recorder.ts';
export type { ServerTls } from './tls/tls.ts';
export { type Damage, WalCorruptError, WalMissingError, WalWriteError } from './wal/errors.ts';
