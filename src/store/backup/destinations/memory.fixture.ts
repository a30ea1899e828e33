import type { Destination } from './destination.ts';

/** A destination in memory, whose requests a test can delay or fail. */
export class MemoryDestination implements Destination {
  readonly name = 'memory';
  readonly objects: Map<string, Uint8Array> = new Map();
  /** Runs before each request. */
  before: (method: string, path: string) => Promise<void> | void = () => {};
  /** Runs after an object was created, so that an error loses only the response. */
  afterCreate: (path: string) => Promise<void> | void = () => {};

  async create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    await this.#begin('create', path, signal);
    const existing = this.objects.get(path);
    if (existing !== undefined) return Buffer.compare(existing, body) === 0;
    this.objects.set(path, body);
    await this.afterCreate(path);
    return true;
  }

  async read(path: string, signal: AbortSignal): Promise<Uint8Array | null> {
    await this.#begin('read', path, signal);
    return this.objects.get(path) ?? null;
  }

  async list(folder: string, signal: AbortSignal): Promise<string[]> {
    await this.#begin('list', folder, signal);
    const prefix = folder === '' ? '' : `${folder}/`;
    const inside = [...this.objects.keys()].filter((path) => path.startsWith(prefix));
    return [...new Set(inside.map((path) => path.slice(prefix.length).replace(/\/.*/, '')))];
  }

  async remove(path: string, signal: AbortSignal): Promise<void> {
    await this.#begin('remove', path, signal);
    this.objects.delete(path);
  }

  async #begin(method: string, path: string, signal: AbortSignal): Promise<void> {
    await this.before(method, path);
    signal.throwIfAborted();
  }
}
