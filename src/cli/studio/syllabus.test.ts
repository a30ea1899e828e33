import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LABS } from '../../lab/course/labs/index.ts';
import { handoutPage } from './handouts.ts';
import { exampleQuestions, syllabus } from './syllabus.ts';

const UNITS = await syllabus();

test('the syllabus has each question once, and the labs in order', async () => {
  assert.deepEqual(
    UNITS.flatMap(({ questions }) => questions.map(({ number }) => number)).sort((a, b) => a - b),
    (await exampleQuestions()).map(({ number }) => number),
  );
  assert.deepEqual(
    UNITS.flatMap(({ lab }) => lab?.name ?? []),
    LABS.map(({ name }) => name),
  );
});

test('a handout lists its tests, and links only to lessons that come before its lab', async () => {
  for (const { name, tests } of LABS) {
    const page = (await handoutPage(`labs/${name}.html`)) ?? assert.fail(name);
    for (const each of tests) assert.ok(page.includes(`<code>${each.name}</code>`), each.name);
    const earlier = UNITS.slice(0, UNITS.findIndex(({ lab }) => lab?.name === name) + 1);
    const taught = new Set(earlier.flatMap(({ lessons }) => lessons.map((lesson) => lesson.name)));
    const linked = new Set(page.match(/(?<=#lesson=)[a-z-]+/g));
    assert.ok(linked.has('linearizability'), name);
    assert.deepEqual([...linked.difference(taught)], [], name);
  }
});

test('no other file is served as a handout', async () => {
  for (const address of ['labs/', 'labs/testing.html', 'labs/../README.html'])
    assert.equal(await handoutPage(address), null);
});
