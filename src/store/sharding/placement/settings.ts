/** Settings that an operator chooses when enabling sharding. All but `partitions` and `bounds` can be changed later. */
export interface Settings {
  /** Number of hash partitions, which can move but never split. Default: 0, for range sharding. */
  readonly partitions: number;
  /**
   * Keys, as byte strings, at which the initial ranges are split. Default: empty, in which case the split keys are
   * chosen from the amount of data in the store.
   */
  readonly bounds: readonly string[];
  /** Replicas per group, if there are enough nodes. Default: 3. */
  readonly replicas: number;
  /** Voters in the core: 3 or 5. Default: 3, or 5 if the cluster has five voters or `replicas` is at least 5. */
  readonly coreVoters: number;
  /** Size, including history, beyond which a range splits. Default: 256 MiB. */
  readonly splitBytes: number;
  /** Requests per second beyond which a range splits. Default: 5,000. */
  readonly splitLoad: number;
  /** Time without a report after which a node counts as dead, and its replicas are replaced. Default: 60,000. */
  readonly deadMs: number;
  /** Interval between a node's reports, and between placement decisions. Default: 1,000. */
  readonly reportMs: number;
  /**
   * Limit on concurrent moves, and separately on concurrent splits and on concurrent merges. 0 turns off all automatic
   * ones. Default: 8.
   */
  readonly movesMax: number;
  /**
   * Time for which two adjacent ranges must stay small and idle before they merge. 0 turns off automatic merges. Absent
   * unless an operator has set it. Default: 60,000.
   */
  readonly mergeAfterMs?: number;
}

export const DEFAULT_MERGE_AFTER_MS = 60_000;

export const DEFAULT_SETTINGS: Settings = {
  partitions: 0,
  bounds: [],
  replicas: 3,
  coreVoters: 3,
  splitBytes: 256 * 1024 * 1024,
  splitLoad: 5_000,
  deadMs: 60_000,
  reportMs: 1_000,
  movesMax: 8,
};

const FIRST_SHARDS_MAX = 4_096;
const ANY = Number.MAX_SAFE_INTEGER;
const ALLOWED = [
  ['partitions', 0, FIRST_SHARDS_MAX],
  ['replicas', 1, 9],
  ['splitBytes', 1, ANY],
  ['splitLoad', 1, ANY],
  ['deadMs', 1, ANY],
  ['reportMs', 10, 86_400_000],
  ['movesMax', 0, ANY],
  ['mergeAfterMs', 0, ANY],
] as const;

/** Returns an error message, or null if the settings are valid. */
export function checkSettings(settings: Settings): string | null {
  const { bounds, coreVoters, partitions } = settings;
  for (const [name, min, max] of ALLOWED) {
    const value = settings[name];
    if (value === undefined && name === 'mergeAfterMs') continue;
    if (value === undefined || !Number.isInteger(value) || value < min || value > max)
      return `${name} must be an integer ${max === ANY ? `of at least ${min}` : `from ${min} to ${max}`} (got ${value})`;
  }
  if (coreVoters !== 3 && coreVoters !== 5) return `coreVoters must be 3 or 5 (got ${coreVoters})`;
  if (partitions > 0 && bounds.length > 0)
    return `hash partitions and range bounds cannot be combined: specify only one (got ${partitions} partitions and ${bounds.length} bounds)`;
  if (bounds.length >= FIRST_SHARDS_MAX)
    return `there must be fewer than ${FIRST_SHARDS_MAX} range bounds (got ${bounds.length})`;
  const misplaced = bounds.findIndex((bound, index) => bound <= (bounds[index - 1] ?? ''));
  if (misplaced === -1) return null;
  return `range bounds must be non-empty keys in strictly ascending order (bound ${misplaced + 1} of ${bounds.length} is not)`;
}
