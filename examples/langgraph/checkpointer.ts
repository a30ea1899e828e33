/** A checkpointer for LangGraph. See README.md. */
/// <reference lib="esnext.array" />
import { isDeepStrictEqual } from 'node:util';
import type { RunnableConfig } from '@langchain/core/runnables';
import {
  BaseCheckpointSaver,
  type ChannelVersions,
  type Checkpoint,
  type CheckpointListOptions,
  type CheckpointMetadata,
  type CheckpointPendingWrite,
  type CheckpointTuple,
  compareWritesSortKeys,
  getCheckpointId,
  maxChannelVersion,
  type PendingWrite,
  type SerializerProtocol,
  TASKS,
  WRITES_IDX_MAP,
} from '@langchain/langgraph-checkpoint';
import { type Namespace, op, type Transaction } from 'coterie';
import { ChunkedWrite, readValue, type StoredValue } from './chunks.ts';
import {
  type Address,
  checkpointKey,
  checkpointsPrefix,
  parseCheckpointKey,
  threadKey,
  threadPrefixes,
  writesPrefix,
} from './keys.ts';

interface StoredCheckpoint {
  readonly parentId: string | null;
  /** The checkpoint without its channels' values. */
  readonly checkpoint: StoredValue;
  readonly metadata: StoredValue;
  /**
   * Every channel, changed or not. A channel's version would not identify its value, because the branches of a thread
   * use the same versions.
   */
  readonly channels: readonly (readonly [name: string, value: StoredValue])[];
}

/** One record has all writes of a task, because LangGraph takes a task with any write for finished. */
interface StoredTask {
  readonly id: string;
  readonly path: string;
  readonly writes: readonly { readonly index: number; readonly channel: string; readonly value: StoredValue }[];
}

/** Use it as `graph.compile({ checkpointer: new CoterieSaver(store) })`. All its keys start with `langgraph/`. */
export class CoterieSaver extends BaseCheckpointSaver {
  readonly #store: Namespace;

  /** @param store  the result of `open()` or `connect()`, or a namespace */
  constructor(store: Namespace, serde?: SerializerProtocol) {
    super(serde);
    this.#store = store.namespace('langgraph/');
  }

  async getTuple(config: RunnableConfig): Promise<CheckpointTuple | undefined> {
    if (config.configurable?.['thread_id'] === undefined) return undefined;
    const address = addressOf(config, getCheckpointId(config));
    // A transaction that only reads sees one moment, even if the thread is deleted meanwhile.
    return this.#store.transact(async (tx) => {
      if (address.id !== '') return this.#readTuple(tx, address);
      const prefix = checkpointsPrefix(address.thread, address.namespace);
      const [latest] = await Array.fromAsync(tx.range({ prefix }, { order: 'descend', limit: 1, keysOnly: true }));
      return latest && this.#readTuple(tx, parseCheckpointKey(latest.keyText));
    });
  }

  /** Yields the newest checkpoint first. */
  async *list(config: RunnableConfig, options: CheckpointListOptions = {}): AsyncGenerator<CheckpointTuple> {
    const { thread_id: thread, checkpoint_ns: namespace } = config.configurable ?? {};
    const onlyId = getCheckpointId(config);
    const beforeId = getCheckpointId(options.before ?? {});
    const prefix = checkpointsPrefix(thread === undefined ? undefined : requireId('thread_id', thread), namespace);
    const addresses = (await Array.fromAsync(this.#store.range({ prefix }, { keysOnly: true })))
      .map(({ keyText }) => parseCheckpointKey(keyText))
      .filter((address) => namespace === undefined || address.namespace === namespace)
      .filter(({ id }) => (onlyId === '' || id === onlyId) && (beforeId === '' || id < beforeId))
      .sort((a, b) => (a.id < b.id ? 1 : -1));
    let remaining = options.limit ?? Number.POSITIVE_INFINITY;
    for (const address of addresses) {
      if (remaining <= 0) return;
      const tuple = await this.#store.transact((tx) => this.#readTuple(tx, address, options.filter));
      if (tuple === undefined) continue;
      remaining -= 1;
      yield tuple;
    }
  }

  async put(
    config: RunnableConfig,
    checkpoint: Checkpoint,
    metadata: CheckpointMetadata,
    newVersions: ChannelVersions,
  ): Promise<RunnableConfig> {
    const address = addressOf(config, requireId('checkpoint_id', checkpoint.id));
    const parentId = getCheckpointId(config) || null;
    // A channel that is not in `newVersions` keeps its earlier value, and the start of a thread has no earlier values.
    const isStart = parentId === null && metadata.source !== 'fork';
    const values = Object.entries(checkpoint.channel_values).filter(([name]) => !isStart || name in newVersions);

    const write = new ChunkedWrite(this.#store, this.serde, address.thread);
    const [storedCheckpoint, storedMetadata, channels] = await Promise.all([
      write.add({ ...checkpoint, channel_values: {} }),
      write.add(metadata),
      Promise.all(values.map(async ([name, value]) => [name, await write.add(value)] as const)),
    ]);
    const record: StoredCheckpoint = { parentId, checkpoint: storedCheckpoint, metadata: storedMetadata, channels };
    await write.commit((tx) => tx.put(checkpointKey(address), JSON.stringify(record)));
    return configOf(address);
  }

  async putWrites(config: RunnableConfig, writes: PendingWrite[], taskId: string, taskPath = ''): Promise<void> {
    const address = addressOf(config, requireId('checkpoint_id', config.configurable?.['checkpoint_id']));
    const write = new ChunkedWrite(this.#store, this.serde, address.thread);
    const added = await Promise.all(
      writes.map(async ([channel, value], position) => {
        return { index: WRITES_IDX_MAP[channel] ?? position, channel, value: await write.add(value) };
      }),
    );
    await write.commit(async (tx) => {
      const key = writesPrefix(address) + taskId;
      const existing = await tx.get(key);
      const earlier = existing === null ? [] : (JSON.parse(existing.valueText) as StoredTask).writes;
      const byIndex = new Map(earlier.map((one) => [one.index, one]));
      // The first ordinary write stays. Errors, interrupts and resumes have negative indexes, and the last one stays.
      for (const one of added) if (one.index < 0 || !byIndex.has(one.index)) byIndex.set(one.index, one);
      const record: StoredTask = { id: taskId, path: taskPath, writes: [...byIndex.values()] };
      tx.put(key, JSON.stringify(record));
    });
  }

  async deleteThread(threadId: string): Promise<void> {
    const thread = requireId('thread_id', threadId);
    const deletes = threadPrefixes(thread).map((prefix) => op.delete({ prefix }));
    await this.#store.commit({ success: [op.delete(threadKey(thread)), ...deletes] });
  }

  /** Returns undefined if the checkpoint does not exist, or if its metadata does not have the values of `filter`. */
  async #readTuple(tx: Transaction, address: Address, filter: object = {}): Promise<CheckpointTuple | undefined> {
    const found = await tx.get(checkpointKey(address));
    if (found === null) return undefined;
    const record = JSON.parse(found.valueText) as StoredCheckpoint;
    const read = (value: StoredValue): Promise<unknown> => readValue(tx, this.serde, address.thread, value);

    const metadata = (await read(record.metadata)) as CheckpointMetadata & Record<string, unknown>;
    if (!Object.entries(filter).every(([name, value]) => isDeepStrictEqual(metadata[name], value))) return undefined;

    const [checkpoint, channels, pendingWrites] = await Promise.all([
      read(record.checkpoint) as Promise<Checkpoint>,
      Promise.all(record.channels.map(async ([name, value]) => [name, await read(value)] as const)),
      this.#readWrites(tx, address),
    ]);
    checkpoint.channel_values = Object.fromEntries(channels);
    const tuple = { config: configOf(address), checkpoint, metadata, pendingWrites };
    if (record.parentId === null) return tuple;

    const parent = { ...address, id: record.parentId };
    if (checkpoint.v < 4) this.#addPendingSends(checkpoint, await this.#readWrites(tx, parent));
    return { ...tuple, parentConfig: configOf(parent) };
  }

  /** Returns the writes in the order in which LangGraph applies them. */
  async #readWrites(tx: Transaction, address: Address): Promise<CheckpointPendingWrite[]> {
    const records = await Array.fromAsync(tx.range({ prefix: writesPrefix(address) }));
    const writes = records
      .map(({ valueText }) => JSON.parse(valueText) as StoredTask)
      .flatMap((task) => task.writes.map((write) => ({ task, ...write })))
      .sort((a, b) => compareWritesSortKeys([a.task.path, a.task.id, a.index], [b.task.path, b.task.id, b.index]));
    return Promise.all(
      writes.map(async ({ task, channel, value }): Promise<CheckpointPendingWrite> => {
        return [task.id, channel, await readValue(tx, this.serde, address.thread, value)];
      }),
    );
  }

  /** Before version 4 of LangGraph's format, a checkpoint's `Send`s were only among the writes of its parent. */
  #addPendingSends(checkpoint: Checkpoint, parentWrites: readonly CheckpointPendingWrite[]): void {
    const versions = Object.values(checkpoint.channel_versions);
    const sends = parentWrites.filter(([, channel]) => channel === TASKS);
    checkpoint.channel_values[TASKS] = sends.map(([, , value]) => value);
    checkpoint.channel_versions[TASKS] =
      versions.length === 0 ? this.getNextVersion(undefined) : maxChannelVersion(...versions);
  }
}

function addressOf({ configurable = {} }: RunnableConfig, id: string): Address {
  const thread = requireId('thread_id', configurable['thread_id']);
  return { thread, namespace: configurable['checkpoint_ns'] ?? '', id };
}

function configOf({ thread, namespace, id }: Address): RunnableConfig {
  return { configurable: { thread_id: thread, checkpoint_ns: namespace, checkpoint_id: id } };
}

function requireId(name: string, id: unknown): string {
  if ((typeof id === 'string' && id !== '') || Number.isFinite(id)) return String(id);
  const example = `{ configurable: { ${name}: 'abc' } }`;
  throw new Error(`${name} must be a non-empty string or a number, as in ${example}: got ${JSON.stringify(id)}`);
}
