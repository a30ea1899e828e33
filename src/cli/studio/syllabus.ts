/** Joins the order of the course with the titles of its lessons, questions and labs. */
import { readdir, readFile } from 'node:fs/promises';
import { assert } from '../../kernel/assert.ts';
import { LABS } from '../../lab/course/labs/index.ts';
import { assignmentOf } from '../../lab/course/workspace.ts';
import { COURSE } from '../../protocols/course.ts';
import type { ListedLab, ListedQuestion, ListedUnit } from '../../studio/lessons/syllabus.ts';
import { entries } from '../commands/lab/protocols.ts';

const QUESTIONS = new URL('../../../questions/', import.meta.url);

export async function syllabus(): Promise<readonly ListedUnit[]> {
  const catalogue = await entries();
  const examples = await exampleQuestions();
  return COURSE.map(({ theme, protocols, questions = [], lab }) => ({
    theme,
    lessons: protocols.map((name) => {
      const entry = catalogue.find((each) => each.name === name);
      assert(entry !== undefined, `the catalogue has no entry ${name}`);
      return { name, title: entry.lesson?.title ?? name, what: entry.about.what, year: entry.about.year };
    }),
    questions: questions.map((number) => {
      const example = examples.find((each) => each.number === number);
      assert(example !== undefined, `there is no question ${number}`);
      return { number, title: example.title };
    }),
    lab: lab === undefined ? null : listedLab(lab),
  }));
}

function listedLab(name: string): ListedLab {
  const lab = LABS.find((each) => each.name === name);
  assert(lab !== undefined, `there is no lab ${name}`);
  return { name, title: /^# (.*)/.exec(assignmentOf(lab))?.[1] ?? name, summary: lab.summary };
}

/** Returns the example questions in numerical order. `question` is the content of the file. */
export async function exampleQuestions(): Promise<readonly (ListedQuestion & { readonly question: object })[]> {
  const examples = (await readdir(QUESTIONS)).map(async (name) => {
    const question = JSON.parse(await readFile(new URL(name, QUESTIONS), 'utf8'));
    return { number: Number.parseInt(name, 10), title: question.title, question };
  });
  return (await Promise.all(examples)).sort((a, b) => a.number - b.number);
}
