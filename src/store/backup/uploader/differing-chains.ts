/**
 * The ids of the chains whose end was found to differ from the store's history. They stand in for that comparison once
 * the history is compacted, so that a compaction ends no refusal.
 */
export class DifferingChains {
  readonly #ids: Set<string>;
  readonly #save: (ids: readonly string[]) => Promise<void>;
  #isSaved = true;

  /** @param save  keeps the ids for the store's next start */
  constructor(ids: readonly string[] = [], save: (ids: readonly string[]) => Promise<void> = async () => {}) {
    this.#ids = new Set(ids);
    this.#save = save;
  }

  has(chainId: string): boolean {
    return this.#ids.has(chainId);
  }

  /** Never rejects. If the ids cannot be saved, they hold for this run, and the next call tries again. */
  async set(chainId: string, differs: boolean): Promise<void> {
    if (this.#isSaved && this.has(chainId) === differs) return;
    if (differs) this.#ids.add(chainId);
    else this.#ids.delete(chainId);
    this.#isSaved = await this.#save([...this.#ids]).then(
      () => true,
      () => false,
    );
  }
}
