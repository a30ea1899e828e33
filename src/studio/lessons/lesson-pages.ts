/** Divides the first part of a lesson, about the correct protocol, into pages with one idea each. */
import type { Lesson } from '../../protocols/entry.ts';
import { initialPosition } from './lesson.ts';
import type { WalkthroughRun } from './walkthrough.ts';

export interface LessonPage {
  /** A `run` page lets the student step through the run, and a `properties` page lists what the checker verifies. */
  readonly type: 'text' | 'walkthrough' | 'run' | 'properties';
  readonly title: string;
  readonly text: string;
  /** The position in the run that the page's picture shows. */
  readonly at: number;
}

export function pagesOf(lesson: Lesson, { trace, positions }: WalkthroughRun): readonly LessonPage[] {
  const { explanation: [problem = '', rules = '', guarantee = ''] = [], working = '', walkthrough } = lesson;
  const [start, end] = [initialPosition(trace), trace.steps.length];
  const middle: readonly LessonPage[] =
    walkthrough === undefined
      ? [
          { type: 'text', title: 'How it works', text: rules, at: start },
          { type: 'run', title: 'A run', text: working, at: start },
        ]
      : [
          ...walkthrough.map(({ title, text }, index): LessonPage => {
            return { type: 'walkthrough', title, text, at: positions[index] ?? end };
          }),
          { type: 'text', title: 'The rules in short', text: rules, at: end },
        ];
  return [
    { type: 'text', title: 'The problem', text: problem, at: start },
    ...middle,
    { type: 'properties', title: 'What it guarantees', text: guarantee, at: end },
  ];
}
