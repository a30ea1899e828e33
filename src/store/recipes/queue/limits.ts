interface Limits {
  /**
   * Maximum number of outcomes, and of claims, in a worker's transaction. etcd allows 128 operations along any path of
   * nested lists, and each job has a compare.
   */
  batchJobs: number;
  /** Well below etcd's default limit of 1.5 MiB per request. A larger job is a batch of its own. */
  batchBytes: number;
  /** Maximum number of keys that are read, and of jobs that are moved, at a time outside a claim. */
  pageKeys: number;
}

/** The sizes of a queue's requests. Simulations change them for each seed. */
export const LIMITS: Limits = { batchJobs: 100, batchBytes: 512 * 1024, pageKeys: 100 };
