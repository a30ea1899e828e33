/** Merges sorted sequences. */
export async function* merge<Item>(
  sources: readonly AsyncIterator<Item>[],
  keyOf: (item: Item) => string,
): AsyncGenerator<Item> {
  const heads = new Map<AsyncIterator<Item>, Item>();
  const advance = async (source: AsyncIterator<Item>): Promise<void> => {
    const { done, value } = await source.next();
    if (done) heads.delete(source);
    else heads.set(source, value);
  };
  await Promise.all(sources.map(advance));
  while (heads.size > 0) {
    const [source, item] = [...heads].reduce((least, head) => (keyOf(head[1]) < keyOf(least[1]) ? head : least));
    yield item;
    await advance(source);
  }
}
