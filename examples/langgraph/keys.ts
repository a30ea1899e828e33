/**
 * The checkpointer's keys. THREAD and NAMESPACE are URL-encoded, and so is ID where a slash follows it.
 *
 *   threads/THREAD                       exists from a thread's first write until the thread is deleted
 *   checkpoints/THREAD/NAMESPACE/ID      a checkpoint
 *   writes/THREAD/NAMESPACE/ID/TASK      the pending writes of one task
 *   chunks/THREAD/HASH                   a part of a value
 */

/** Identifies a checkpoint. `namespace` is LangGraph's name for a subgraph, and not a Coterie namespace. */
export interface Address {
  readonly thread: string;
  readonly namespace: string;
  readonly id: string;
}

function prefix(...parts: readonly string[]): string {
  return parts.map((part) => `${encodeURIComponent(part)}/`).join('');
}

export function threadKey(thread: string): string {
  return `threads/${encodeURIComponent(thread)}`;
}

/** The prefixes of a thread's other keys. */
export function threadPrefixes(thread: string): string[] {
  return ['checkpoints', 'writes', 'chunks'].map((kind) => prefix(kind, thread));
}

export function checkpointsPrefix(thread?: string, namespace?: string): string {
  if (thread === undefined) return prefix('checkpoints');
  return namespace === undefined ? prefix('checkpoints', thread) : prefix('checkpoints', thread, namespace);
}

export function checkpointKey({ thread, namespace, id }: Address): string {
  return checkpointsPrefix(thread, namespace) + id;
}

export function parseCheckpointKey(key: string): Address {
  const [, thread = '', namespace = '', ...id] = key.split('/');
  return { thread: decodeURIComponent(thread), namespace: decodeURIComponent(namespace), id: id.join('/') };
}

export function writesPrefix({ thread, namespace, id }: Address): string {
  return prefix('writes', thread, namespace, id);
}

export function chunkKey(thread: string, hash: string): string {
  return prefix('chunks', thread) + hash;
}
