/**
 * The kernel: the interfaces in which a distributed protocol is written, independent of the runtime that runs it.
 *
 * Start with `Process` to write a protocol, and with `Spec` and `World` to state what must hold. `Storage` is a
 * process's on-disk key-value map, and `Trace` is a replayable run. `clone`, `equal`, `diff`, `hash`, `print` and
 * `encode` work on plain data. `Node`, `Runtime` and `Timers` are needed only to write a new runtime. The kernel has no
 * dependencies, and also runs in browsers.
 */
export * from './address.ts';
export * from './child-processes.ts';
export { clone } from './data/clone.ts';
export { CodecError, type CodecErrorCode } from './data/codec.ts';
export type { Corruption } from './data/corruption.ts';
export * from './data/decode.ts';
export * from './data/diff.ts';
export { encode } from './data/encode.ts';
export * from './data/equal.ts';
export * from './data/hash.ts';
export * from './data/json.ts';
export { DEPTH_MAX, PlainDataError, type PlainDataErrorCode } from './data/plain.ts';
export * from './data/print.ts';
export * from './data/sorted-map.ts';
export { NondeterminismError } from './determinism/error.ts';
export * from './logarithm.ts';
export * from './memory-storage.ts';
export * from './node.ts';
export type { PinnedState, StorageState } from './observed-storage.ts';
export { type FoundRow, ObservedStorage } from './observed-storage.ts';
export * from './own-storage.ts';
export type * from './picture.ts';
export * from './process.ts';
export * from './random.ts';
export * from './recording.ts';
export * from './replay.ts';
export { restoreState, saveState } from './saved-state.ts';
export * from './spec.ts';
export type { StagingArea } from './staging.ts';
export {
  afterPrefix,
  DamagedRowError,
  lostRowError,
  MAX_KEY,
  type Staging,
  type Storage,
  type View,
} from './storage.ts';
export * from './thrown.ts';
export * from './timers.ts';
export * from './trace.ts';
