/** The group name and id prefix that link the jobs of one `debounceKey`. See `producer/debounce.ts`. */

const GROUP_PREFIX = '_coterie/debounce/';

/** Returns the name of the internal group for a debounce key's jobs. */
export function debounceGroup(key: string): string {
  return GROUP_PREFIX + key;
}

export function isDebounceGroup(group: string | undefined): boolean {
  return group?.startsWith(GROUP_PREFIX) ?? false;
}

/** Returns the group that the job's producer chose, if any. Ignores internal debounce groups. */
export function chosenGroup({ group }: { readonly group?: string | undefined }): string | undefined {
  return isDebounceGroup(group) ? undefined : group;
}

/** Returns the id prefix shared by a debounce key's jobs. */
export function debounceIdPrefix(key: string): string {
  return `debounce:${encodeURIComponent(key)}:`;
}
