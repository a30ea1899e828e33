import { SortedMap } from '../data/sorted-map.ts';
import { MemoryStorage } from './memory-storage.ts';
import type { FoundRow, PinnedState, StorageState } from './observed-storage.ts';
import type { View } from './storage.ts';

/**
 * The storage used to replay a recording that began while the node was already running. The recording has no full copy
 * of the data, so this storage starts empty, and each recorded row is added just before the step that first read it.
 */
export class RecalledStorage extends MemoryStorage {
  private readonly calls: Map<string, number>;
  private pinCalls: number;
  private readonly pinnedRows: Map<string, SortedMap<Uint8Array>> = new Map();

  constructor({ pinCalls, pinned }: StorageState) {
    super();
    this.pinCalls = pinCalls;
    this.calls = new Map(pinned.map(({ name, call }) => [name, call]));
    for (const { name } of pinned) super.pin(name);
  }

  find({ key, value, pin }: FoundRow): void {
    if (pin === undefined) return this.recall(key, value);
    const rows = this.pinnedRows.get(pinKey(pin)) ?? new SortedMap();
    this.pinnedRows.set(pinKey(pin), rows.set(key, value));
  }

  override pin(name: string): void {
    super.pin(name);
    this.pinCalls += 1;
    this.calls.set(name, this.pinCalls);
  }

  /**
   * Returns a pinned snapshot with only the rows that the recorded run read from it. Its other rows are not in the
   * recording.
   */
  override pinned(name: string): View | undefined {
    if (super.pinned(name) === undefined) return undefined;
    return this.pinnedRows.get(pinKey({ name, call: this.calls.get(name) ?? 0 })) ?? new SortedMap();
  }
}

function pinKey({ name, call }: PinnedState): string {
  return `${call} ${name}`;
}
