import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import { DamagedRowError } from '../../kernel/storage/storage.ts';

/** A storage that simulates bit rot: damaged rows cannot be read until they are written again. */
export class RottingStorage extends MemoryStorage {
  private rotten = new Set<string>();

  /** Damages all rows with `from <= key < to`. */
  rot(from: string, to: string): void {
    this.rotten = new Set(Array.from(super.entries(from, to), ([key]) => key));
  }

  override get(key: string): Uint8Array | undefined {
    return this.sound(key, super.get(key));
  }

  override *entries(...of: Parameters<MemoryStorage['entries']>): Iterable<readonly [string, Uint8Array]> {
    for (const [key, value] of super.entries(...of)) yield [key, this.sound(key, value)];
  }

  private sound<T>(key: string, value: T): T {
    if (this.rotten.has(key)) throw new DamagedRowError(key, `${key} is damaged`);
    return value;
  }

  override set(key: string, value: Uint8Array): void {
    this.rotten.delete(key);
    super.set(key, value);
  }

  override delete(key: string): void {
    this.rotten.delete(key);
    super.delete(key);
  }
}
