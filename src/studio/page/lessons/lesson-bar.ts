import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { successAt } from '../../lessons/lesson.ts';
import type { Session } from '../debugger/session.ts';
import { lessonLink, lessonOfRun } from './lesson-links.ts';
import { markDone } from './progress.ts';

/** In the debugger, leads back to the lesson from which the run was opened, and says when its bug is reproduced. */
export function LessonBar({ session }: { readonly session: Session }): VNode | null {
  const { at, branch, moment, choices } = session;
  const place = lessonOfRun(branch.value.trace);
  const isBug = place?.part === 'bug';
  const success = isBug
    ? successAt({ at: at.value, branch: branch.value, moment: moment.value, choices: choices.value })
    : null;
  useEffect(() => {
    if (place !== null && success !== null) markDone(place.name, 'broken');
  }, [success, place?.name]);
  if (place === null) return null;
  const task = isBug
    ? 'To reproduce the bug, choose events under Next events until a property is violated.'
    : 'Step with ← and →, or choose another event under Next events to see what else could happen.';
  return html`<section class="lesson-bar" aria-label="Lesson">
    <a href=${lessonLink(place.name, place.part, place.page)}>Back to the lesson</a>
    <p role="status">${success === null ? task : html`<b>${success}</b>`}</p>
  </section>`;
}
