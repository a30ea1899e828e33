import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { importModule } from '../../cli/modules/import-module.ts';
import { COURSE } from '../../protocols/course.ts';
import type { Lesson } from '../../protocols/entry.ts';
import { meaningOf } from '../../protocols/property-meanings.ts';
import type { ProtocolModule } from '../runs/system.ts';
import { quizOf } from './quiz.ts';

type Mistake = ProtocolModule & { readonly lesson: Lesson; readonly mistake: string };

const NAMES = COURSE.flatMap(({ protocols }) => protocols);
const MISTAKES = await Promise.all(NAMES.map((name) => importModule<Mistake>(`${name}/mistake`)));
const LESSONS = MISTAKES.map(({ lesson }) => lesson);

test('the order of the answers does not depend on which is right', () => {
  for (const lesson of LESSONS) {
    const [right, wrong = '', ...rest] = lesson.answers;
    assert.deepEqual(quizOf({ ...lesson, answers: [wrong, ...rest, right] }), quizOf(lesson));
  }
});

describe('a rule of thumb does little better than a guess, which is right in a third of the lessons', () => {
  const byLength = (answers: readonly string[]): readonly string[] => answers.toSorted((a, b) => a.length - b.length);
  const rules: Readonly<Record<string, (answers: readonly string[]) => string | undefined>> = {
    first: (answers) => answers[0],
    second: (answers) => answers[1],
    last: (answers) => answers.at(-1),
    shortest: (answers) => byLength(answers)[0],
    'middle length': (answers) => byLength(answers)[1],
    longest: (answers) => byLength(answers).at(-1),
  };
  for (const [name, pick] of Object.entries(rules)) {
    test(name, () => {
      const hits = LESSONS.filter((lesson) => pick(quizOf(lesson).answers) === lesson.answers[0]).length;
      assert.ok(hits < 0.45 * LESSONS.length, `${hits} of ${LESSONS.length}`);
    });
  }
});

test('no right answer stands out by its length', () => {
  const conspicuous = LESSONS.filter(({ answers: [right, ...wrong] }) => {
    return wrong.every(({ length }) => right.length > length + 10);
  });
  assert.deepEqual(
    conspicuous.map(({ title }) => title),
    [],
  );
});

test('nothing that comes before the choice states the outcome, the feedback or the right answer', () => {
  for (const { lesson, mistake, about } of MISTAKES) {
    const { title, explanation, working, walkthrough = [], goal, because, answers } = lesson;
    const { bug, diff, question } = quizOf(lesson);
    const pages = walkthrough.flatMap((page) => [page.title, page.text]);
    const earlier = [about?.what, title, explanation, working, pages, bug, diff, question].join(' ').toLowerCase();
    // An answer such as `2` or `Nowhere` may occur anywhere.
    for (const secret of [goal, because, mistake, answers[0]].filter((text) => text.split(' ').length > 2))
      assert.ok(!earlier.includes(secret.toLowerCase().replace(/\.$/, '')), `${title}: ${secret}`);
  }
});

test('the syllabus says what a protocol is for, and not that or how it can fail', () => {
  const verdict = /\b(?:impossible|cannot|can't|never|unsafe|wrong|bug|mistake|violat\w+|fails to)\b/i;
  const listed = MISTAKES.map(({ lesson, about }) => `${lesson.title}: ${about?.what}`);
  assert.deepEqual(
    [...listed, ...COURSE.map(({ theme }) => theme)].filter((text) => verdict.test(text)),
    [],
  );
});

test('every property that a lesson can show is explained in property-meanings.ts', async () => {
  const unexplained = new Set<string>();
  for (const name of NAMES) {
    for (const subject of [name, `${name}/mistake`]) {
      const { spec, check } = await importModule<ProtocolModule>(subject);
      const { invariants, steps, goals, eventually } = { ...spec, ...check };
      for (const property of Object.keys({ ...invariants, ...steps, ...goals, ...eventually }))
        if (meaningOf(subject, property) === '') unexplained.add(`${name} ${property}`);
    }
  }
  assert.deepEqual([...unexplained], []);
  assert.equal(meaningOf('own/lock.js', 'alone'), '');
});
