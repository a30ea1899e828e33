import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { SECTIONS } from '../../../src/studio/page/site/site-header.ts';

interface CrawledSite {
  /** The title and the text of each page, hidden or not, by its address below the root. */
  readonly texts: ReadonlyMap<string, string>;
  /** The names of the lessons that the pages link to. */
  readonly lessons: ReadonlySet<string>;
}

/**
 * Follows the links of the studio's site in a browser, and fails at a dead link. Links to other hosts are not followed.
 * A link to a lesson, a run or a question is not opened either, but its target must appear in the site's own lists.
 */
export async function crawlSite(page: Page, root: string): Promise<CrawledSite> {
  const failures: string[] = [];
  page.on('response', (response) => response.ok() || failures.push(response.url()));
  page.on('pageerror', ({ message }) => failures.push(message));
  const targets = await listedTargets(root);
  const texts = new Map<string, string>();
  const lessons = new Set<string>();
  const paths = new Set(['']);
  for (const path of paths) {
    await page.goto('about:blank');
    await page.goto(root + path);
    await page.locator('main :is(h1, h2)').first().waitFor();
    const { text, links }: { readonly text: string; readonly links: readonly string[] } = await page.evaluate(`({
      text: document.title + ' ' + document.body.innerHTML.replace(/<[^>]*>/g, ' '),
      links: [...document.querySelectorAll('a')].map((link) => link.href),
    })`);
    texts.set(path, text);
    for (const link of links.filter((each) => !each.startsWith('https:'))) {
      assert.ok(link.startsWith(root), `${path} leaves the site: ${link}`);
      const target = decodeURIComponent(link.slice(root.length)).replace(/^index\.html|#$/g, '');
      if (!target.includes('#') || Object.hasOwn(SECTIONS, target.slice(1))) paths.add(target);
      else assert.ok(targets.has(target), `${path} has a dead link: ${link}`);
      if (target.startsWith('#lesson=')) lessons.add(target.slice('#lesson='.length));
    }
  }
  assert.deepEqual(failures, []);
  return { texts, lessons };
}

/**
 * Returns the addresses of all lessons, questions and runs. Runs of buggy variants are excluded, because they reveal
 * the answer.
 */
async function listedTargets(root: string): Promise<ReadonlySet<string>> {
  const list = async <T>(name: string): Promise<readonly T[]> =>
    (await fetch(`${root}${name}.json`)).json() as Promise<T[]>;
  type Named = { readonly name: string };
  const lessons = (await list<{ readonly lessons: readonly Named[] }>('course')).flatMap((unit) => unit.lessons);
  return new Set([
    ...lessons.flatMap(({ name }) => [`#lesson=${name}`, `#run=${name}`]),
    ...(await list<Named>('scenarios')).map(({ name }) => `#run=${name}.jsonc&seed=1`),
    ...(await list<{ readonly number: number }>('questions')).map(({ number }) => `questions.html#${number}`),
  ]);
}

const PHRASE_WORDS = { min: 3, max: 6 };

/**
 * Returns the multi-word phrases of `secret` that also occur in `text`. Short answers such as `2` are ignored, because
 * they may occur anywhere.
 */
export function sharedPhrases(secret: string, text: string): readonly string[] {
  const wordsOf = (each: string): string[] => each.toLowerCase().match(/\w+/g) ?? [];
  const words = wordsOf(secret);
  const length = Math.min(words.length, PHRASE_WORDS.max);
  if (length < PHRASE_WORDS.min) return [];
  const searched = ` ${wordsOf(text).join(' ')} `;
  return words
    .slice(length - 1)
    .map((_, start) => words.slice(start, start + length).join(' '))
    .filter((phrase) => searched.includes(` ${phrase} `));
}
