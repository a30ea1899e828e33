import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { reproductionIn } from '../../lessons/reproduction.ts';
import type { Session } from '../debugger/session.ts';
import { type LessonPlace, lessonLink, lessonOfRun } from './lesson-links.ts';
import { isDone, markDone } from './progress.ts';

/** In the debugger, leads to the run's lesson, and says when its bug is reproduced. */
export function LessonBar({ session }: { readonly session: Session }): VNode | null {
  const place = session.run.whyNotExecuted === null ? lessonOfRun(session.branch.value.trace) : null;
  if (place === null) return null;
  return html`<section class="lesson-bar" aria-label="Lesson">
    <a href=${lessonLink(place.name, place.part, place.page ?? 1)}>${place.page === null ? 'Go to the lesson' : 'Back to the lesson'}</a>
    <p role="status">${
      place.part === 'bug'
        ? html`<${Reproduction} session=${session} name=${place.name} />`
        : 'Step with ← and →, or choose another event under Next events to see what else could happen.'
    }</p>
  </section>`;
}

const HINTS = {
  noViolation: 'To reproduce the bug, choose events under Next events until a property is violated.',
  otherViolation:
    "This violation is not the lesson's bug: it needs a fault that the correct protocol does not tolerate either.",
  undecided:
    "A branch of a simulated run may break the protocol's assumptions, so this violation does not count. Start over from the lesson.",
  bug: 'This run shows the bug. Step back to see how it comes about, or choose the events yourself.',
} as const;

function Reproduction({ session, name }: { readonly session: Session } & Pick<LessonPlace, 'name'>): VNode | string {
  const [at, { trace }, hasActed] = [session.at.value, session.branch.value, session.hasActed.value];
  const reproduction = useMemo(() => reproductionIn(session.run), [trace, at]);
  // A link that opens at the violation earns nothing until the student has done something.
  const isEarned = reproduction === 'bug' && (hasActed || isDone(name, 'broken'));
  useEffect(() => {
    if (isEarned) markDone(name, 'broken');
  }, [isEarned, name]);
  if (isEarned) return html`<b>You reproduced the bug.</b>`;
  if (reproduction === 'noViolation' && session.run.system.isTimed)
    return 'This run is simulated. To reproduce the bug by hand, start over from the lesson.';
  return HINTS[reproduction];
}
