import type { KeyOrder } from '../../../kernel/data/sorted-map.ts';
import { stagingOf } from '../../../kernel/storage/staging.ts';
import { afterPrefix, MAX_KEY, type Storage, type View } from '../../../kernel/storage/storage.ts';
import { convertRows } from './stored-data.ts';

type Entry = readonly [string, Uint8Array];

/** Prefix under which the replica sees the state machine's keys. */
export const ROWS = 'u';
/**
 * Prefix of the replica's own keys in the storage that it shares with the state machine. Version 0.1 reserved only the
 * keys `p`, `s` and `s/…` for the replica, so any other prefix could collide with the state machine's keys.
 */
const OWN = 's/:';

/**
 * The replica's view of a storage that it shares with a state machine of version 0.1.
 *
 * Such a machine overwrites its rows in place, so a snapshot transfer cannot skip keys that the receiver already has.
 * The receiver therefore appears empty and is sent every row, a page at a time. Rows are staged until `adoptRows`, so
 * the machine never sees a partial snapshot.
 */
export class ReplicaStorage implements Storage {
  readonly shared: Storage;

  constructor(shared: Storage) {
    this.shared = shared;
  }

  /** Converts the rows written by a replica of version 0.1. The next flush makes the change durable atomically. */
  convertOldRows(): void {
    for (const [key, value] of convertRows(this.shared)) {
      this.shared.delete(key);
      this.shared.set(OWN + key, value);
    }
  }

  get(key: string): Uint8Array | undefined {
    return this.shared.get(OWN + key);
  }

  entries(from: string, to: string, order?: KeyOrder): Iterable<Entry> {
    return ownEntries(this.shared, from, to, order);
  }

  set(key: string, value: Uint8Array): void {
    if (key.startsWith(ROWS)) stagingOf(this.shared).stage(key.slice(ROWS.length), value);
    else this.shared.set(OWN + key, value);
  }

  delete(key: string): void {
    this.shared.delete(OWN + key);
  }

  pin(name: string): void {
    this.shared.pin(name);
  }

  pinned(name: string): View | undefined {
    const view = this.shared.pinned(name);
    if (view === undefined) return undefined;
    const oldRows = convertRows(view);
    if (oldRows.size > 0) return convertedView(view, oldRows);
    return {
      get: (key) => view.get(OWN + key),
      entries: (from, to, order) => (from.startsWith(ROWS) ? machineEntries : ownEntries)(view, from, to, order),
    };
  }

  unpin(name: string): void {
    this.shared.unpin(name);
  }

  /** Replaces the state machine's rows with the staged snapshot. */
  adoptRows(): void {
    const staging = stagingOf(this.shared);
    for (const [key, value] of [...this.shared.entries(OWN, afterPrefix(OWN))]) staging.stage(key, value);
    staging.adoptStage();
  }
}

/**
 * Presents a pinned storage view that is still in the 0.1 layout as if it were in the current layout. This is needed
 * until the first flush after an upgrade, because a pinned view shows the last flushed state.
 */
function convertedView(view: View, oldRows: ReadonlyMap<string, Uint8Array>): View {
  return {
    get: (key) => oldRows.get(key),
    *entries(from, to, order) {
      if (from.startsWith(ROWS)) {
        for (const entry of machineEntries(view, from, to, order))
          if (!oldRows.has(entry[0].slice(ROWS.length))) yield entry;
      } else {
        const own = [...oldRows].filter(([key]) => from <= key && key < to);
        yield* order === 'descending' ? own.reverse() : own;
      }
    },
  };
}

function* ownEntries(view: View, from: string, to: string, order?: KeyOrder): Iterable<Entry> {
  const end = to < MAX_KEY ? OWN + to : afterPrefix(OWN);
  for (const [key, value] of view.entries(OWN + from, end, order)) yield [key.slice(OWN.length), value];
}

function* machineEntries(view: View, from: string, to: string, order?: KeyOrder): Iterable<Entry> {
  const end = to.startsWith(ROWS) ? to.slice(ROWS.length) : MAX_KEY;
  for (const [key, value] of view.entries(from.slice(ROWS.length), end, order)) {
    if (!key.startsWith(OWN)) yield [ROWS + key, value];
  }
}
