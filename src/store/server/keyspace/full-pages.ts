import { PAGE_BYTES, PAGE_ROWS, type Page } from '../../machine/portable-state.ts';

/**
 * Regroups rows into full pages, like those that `statePages` yields when no disk read cuts a page short. All keys in a
 * page have the same prefix.
 */
export async function* asFullPages(pages: AsyncIterable<Page>): AsyncGenerator<Page> {
  const page: Page[number][] = [];
  let bytes = 0;
  for await (const entries of pages) {
    for (const [key, row] of entries) {
      const hasOtherPrefix = page.length > 0 && page[0]?.[0][0] !== key[0];
      if (hasOtherPrefix || page.length === PAGE_ROWS || bytes >= PAGE_BYTES) {
        yield page.splice(0);
        bytes = 0;
      }
      page.push([key, row]);
      bytes += row.length;
    }
  }
  if (page.length > 0) yield page;
}
