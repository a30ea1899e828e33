/** The syllabus, as the studio's site serves it at `course.json`. It has no text of a lesson, and so no answer. */

export interface ListedUnit {
  readonly theme: string;
  readonly lessons: readonly ListedLesson[];
  readonly questions: readonly ListedQuestion[];
  readonly lab: ListedLab | null;
}

export interface ListedLesson {
  readonly name: string;
  /** The protocol's standard name. */
  readonly title: string;
  /** What the correct protocol achieves. */
  readonly what: string;
  readonly year: number;
}

export interface ListedQuestion {
  readonly number: number;
  readonly title: string;
}

export interface ListedLab {
  readonly name: string;
  /** The heading of the handout. */
  readonly title: string;
  readonly summary: string;
}

/** The address of the page that says how to install Coterie and start a lab. */
export const SETUP_PAGE = 'labs/setup.html';

export function handoutAddress(lab: string): string {
  return `labs/${lab}.html`;
}
