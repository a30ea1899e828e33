interface Limits {
  /**
   * Maximum number of outcomes, and of claims, in a worker's transaction. etcd allows 128 operations along any path of
   * nested lists, and each job has a compare.
   */
  batchJobs: number;
  /**
   * Maximum size of a batch. Well below etcd's default limit of 1.5 MiB per request. A larger job is sent in its own
   * batch.
   */
  batchBytes: number;
  /** Page size for reading keys and moving jobs, other than in claims. */
  pageKeys: number;
}

/** Size limits of a queue's requests. Simulations vary them per seed. */
export const LIMITS: Limits = { batchJobs: 100, batchBytes: 512 * 1024, pageKeys: 100 };
