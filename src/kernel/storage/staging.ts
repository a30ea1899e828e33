import { MAX_KEY, type Staging, type Storage } from './storage.ts';

/** Implements the deprecated `Staging` interface on top of a storage's ordinary reads and writes. */
export abstract class StagingArea implements Staging {
  /**
   * The staged writes. The field is absent while there are none, so that it adds nothing to the state that the model
   * checker clones and hashes.
   */
  declare private staged?: Map<string, Uint8Array>;

  abstract entries(from: string, to: string): Iterable<readonly [string, Uint8Array]>;
  abstract set(key: string, value: Uint8Array): void;
  abstract delete(key: string): void;

  /** @deprecated See `Staging`. */
  stage(key: string, value: Uint8Array): void {
    this.staged ??= new Map();
    this.staged.set(key, value);
  }

  /** @deprecated See `Staging`. */
  clearStage(): void {
    if (this.staged !== undefined) delete this.staged;
  }

  /** @deprecated See `Staging`. */
  adoptStage(): void {
    for (const key of Array.from(this.entries('', MAX_KEY), ([key]) => key)) this.delete(key);
    for (const [key, value] of this.staged ?? []) this.set(key, value);
    this.clearStage();
  }
}

/** Returns the staging methods of a storage. Throws for a user-defined storage that lacks them. */
export function stagingOf(storage: Storage): Staging {
  if (hasStaging(storage)) return storage;
  throw new TypeError('this storage has no staging area: implement stage, clearStage and adoptStage on it');
}

function hasStaging(storage: Storage): storage is Storage & Staging {
  return [storage.stage, storage.clearStage, storage.adoptStage].every((method) => typeof method === 'function');
}
