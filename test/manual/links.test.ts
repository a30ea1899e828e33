// Guard: the quick run includes this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { globPaths } from '../support/glob.ts';
import { ROOT } from '../support/paths.ts';
import { committedPages, deadLinks, isDead, linksOf } from './links.ts';
import { read } from './pages.ts';

const INDEXES = ['docs/README.md', 'docs/lab/README.md'];

test('every link in the docs leads to a committed file, and to a heading in it', () => {
  assert.deepEqual(deadLinks(), []);
});

test("the indexes, which are the site's sidebars, list every page of the manual", () => {
  const listed = INDEXES.flatMap((index) => linksOf(index)).map(({ path }) => path);
  const pages = committedPages().filter((page) => /^docs\/(?!internals\/).*\//.test(page));
  const unlisted = pages.filter((page) => !listed.includes(page));
  assert.deepEqual(unlisted, [], `add to ${INDEXES.join(' or ')}: ${unlisted.join(', ')}`);
});

test('every page that the sources name exists', () => {
  const dead = [];
  const sources = ['{src,examples,bench,scripts}/**/*.{ts,js}', 'deploy/**/*.{yaml,yml,json,service,conf,txt}'];
  for (const file of globPaths(sources, { cwd: ROOT, exclude: ['**/node_modules'] })) {
    for (const [name, path, anchor] of read(file).matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)) {
      if (isDead(path, anchor)) dead.push(`${file}: ${name}`);
    }
  }
  assert.deepEqual(dead, []);
});

test('every source file that the docs name exists', () => {
  const dead = [];
  for (const page of committedPages().filter((path) => /^docs\/|^[^/]+$/.test(path))) {
    for (const [, path] of read(page).matchAll(
      /`((?:src|test|bench|docs|examples|store|runtimes|protocols)\/[\w./-]+(?:\.ts|\.md|\/))`/g,
    )) {
      if (isDead(path) && isDead(`src/${path}`)) dead.push(`${page}: ${path}`);
    }
  }
  assert.deepEqual(dead, []);
});
