import { unpooled } from '../../kernel/data/unpooled.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import type { DurableStorage, StorageEngine } from './durable-storage.ts';

/** Opens a storage engine on first use, because most protocols never use a storage. */
export class LazyEngine {
  readonly #open: () => StorageEngine;
  readonly #storages = new Map<string, DurableStorage>();
  #engine: StorageEngine | null = null;

  constructor(open: () => StorageEngine) {
    this.#open = open;
  }

  get file(): string | undefined {
    return this.#engine?.file;
  }

  get reusableBytes(): number {
    return this.#engine?.reusableBytes ?? 0;
  }

  get unusableBytes(): number {
    return this.#engine?.unusableBytes ?? 0;
  }

  get isPinned(): boolean {
    return this.#storages.values().some(({ isPinned }) => isPinned);
  }

  storage(name: string): DurableStorage {
    let storage = this.#storages.get(name);
    if (storage === undefined) {
      this.#engine ??= this.#open();
      storage = this.#engine.storage(name);
      this.#storages.set(name, storage);
    }
    return storage;
  }

  storages(): Iterable<string> {
    this.#engine ??= this.#open();
    return this.#engine.storages();
  }

  async erase(name: string): Promise<void> {
    this.#storages.delete(name);
    await this.#engine?.erase(name);
  }

  async reclaim(): Promise<void> {
    await this.#engine?.reclaim();
  }

  /** Flushes the named storage. Does nothing if that storage was never opened. */
  async flush(name: string): Promise<void> {
    await this.#storages.get(name)?.flush();
  }

  async close(): Promise<void> {
    await this.#engine?.close();
  }
}

/** Returns the engine of a node without a data directory. Its storages are lost when the node stops. */
export function inMemoryEngine(): LazyEngine {
  return new LazyEngine(() => ({
    storage: () => new VolatileStorage(),
    storages: () => [],
    erase: async () => {},
    reclaim: async () => {},
    close: async () => {},
  }));
}

class VolatileStorage extends MemoryStorage implements DurableStorage {
  /** Copies a value out of any pooled buffer, because the row may outlive the other values in that buffer. */
  override set(key: string, value: Uint8Array): void {
    super.set(key, unpooled(value));
  }

  async flush(): Promise<void> {
    this.beginFlush();
    this.completeFlush();
  }
}
