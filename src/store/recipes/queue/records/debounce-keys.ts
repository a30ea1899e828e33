/** The names by which the jobs of a `debounceKey` belong together. See `producer/debounce.ts`. */

const GROUP_PREFIX = '_coterie/debounce/';

/** Returns the internal group of a key's jobs. */
export function debounceGroup(key: string): string {
  return GROUP_PREFIX + key;
}

export function isDebounceGroup(group: string | undefined): boolean {
  return group?.startsWith(GROUP_PREFIX) ?? false;
}

/** Returns the group that the job's producer has chosen, if any. */
export function chosenGroup({ group }: { readonly group?: string | undefined }): string | undefined {
  return isDebounceGroup(group) ? undefined : group;
}

/** Returns the prefix of the ids of a key's jobs. */
export function debounceIdPrefix(key: string): string {
  return `debounce:${encodeURIComponent(key)}:`;
}
