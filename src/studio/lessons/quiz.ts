import { hashHex } from '../../kernel/data/hash.ts';
import type { Lesson } from '../../protocols/entry.ts';

/** All that a student may see of a lesson's bug before choosing an answer. */
export interface Quiz {
  readonly bug: string;
  readonly diff: string;
  readonly question: string;
  /** In an order that is the same for every student, and does not depend on which answer is right. */
  readonly answers: readonly string[];
}

export function quizOf({ bug = '', diff = '', question, answers }: Lesson): Quiz {
  return { bug, diff, question, answers: answers.toSorted((a, b) => (hashHex(a) < hashHex(b) ? -1 : 1)) };
}
