import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { readQuestion } from '../../../examples/questions/read.ts';
import { asQuestionFile, CHOICES, changed, optionsOf, type Question } from './question.ts';

const FOLDER = new URL('../../../questions/', import.meta.url);

const QUESTIONS: readonly Question[] = readdirSync(FOLDER).map((name) =>
  JSON.parse(readFileSync(new URL(name, FOLDER), 'utf8')),
);

test('each worked question can be asked with any combination of settings', () => {
  for (const question of QUESTIONS.filter(({ semantics }) => semantics !== undefined)) {
    const variants = CHOICES.reduce(
      (earlier, choice) =>
        earlier.flatMap((each) => optionsOf(each, choice).map(([value]) => changed(each, choice.field, value))),
      [question],
    );
    for (const variant of variants) readQuestion(asQuestionFile(variant));
  }
});

test('a worked question is asked as its file has it', () => {
  for (const question of QUESTIONS) assert.deepEqual(readQuestion(asQuestionFile(question)), readQuestion(question));
});
