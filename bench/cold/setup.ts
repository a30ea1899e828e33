/** What all parts of the benchmark have in common. */

export interface Setup {
  /** Directory of the prepared stores, which may outlive the run. */
  readonly data: string;
  /** Directory on the same disk, which is removed after the run. */
  readonly scratch: string;
  /** Number of random keys. */
  readonly keys: number;
  /** Of each process. */
  readonly memoryBytes: number;
  /** Time after which a scenario is given up. */
  readonly limitMs: number;
  /** Length of the scenarios that have no natural end. */
  readonly durationMs: number;
}

/** One of the versions that are compared. */
export interface Side {
  readonly title: string;
  /** Directory of its sources. */
  readonly tree: string;
}
