import { useSignal } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { hashHex } from '../../kernel/data/hash.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { COURSE } from '../../protocols/course.ts';
import { diffLines, type Lesson } from '../../protocols/entry.ts';
import { initialPosition, successAt } from '../lesson.ts';
import { describeNothingFound } from '../verdict.ts';
import { isWorkingRun } from '../working-run.ts';
import { searchProtocol } from './ask.ts';
import { type LessonPart, lessonLink, showCounterexample, startOver } from './open-lesson.ts';
import { isDone, markDone, type Stage } from './progress.ts';
import type { Session } from './session.ts';

interface LessonProps {
  /**
   * The name of the lesson's protocol, such as `paxos`, without the `/mistake` suffix that selects its buggy variant.
   */
  readonly name: string;
  readonly lesson: Lesson;
  readonly session: Session;
}

/**
 * A lesson, above the run that it is about. With the correct protocol's run, it explains the protocol. With the buggy
 * variant's run, it has three stages: predict the effect of the bug, reproduce it, and model check the correct protocol.
 */
export function LessonCard({ name, lesson, session }: LessonProps): VNode {
  const isWorking = isWorkingRun(session.branch.value.trace.header);
  return html`<section class="lesson" aria-label="Lesson">
    <header>
      <h2>${lesson.title ?? name}</h2>
      <nav aria-label="Parts of the lesson">
        <${PartLink} name=${name} part="protocol" isCurrent=${isWorking} text="1. The correct protocol" />
        <${PartLink} name=${name} part="bug" isCurrent=${!isWorking} text="2. A bug" />
      </nav>
    </header>
    <${isWorking ? Explanation : BugStages} name=${name} lesson=${lesson} session=${session} />
  </section>`;
}

interface PartLinkProps {
  readonly name: string;
  readonly part: LessonPart;
  readonly isCurrent: boolean;
  readonly text: string;
}

function PartLink({ name, part, isCurrent, text }: PartLinkProps): VNode {
  return isCurrent
    ? html`<span aria-current="step">${text}</span>`
    : html`<a href=${lessonLink(name, part)}>${text}</a>`;
}

function BugStages({ name, lesson, session }: LessonProps): VNode {
  const chosen = useSignal<string | null>(null);
  const answer = (text: string): void => {
    if (chosen.value === null)
      showCounterexample(name, lesson).catch((error) => {
        session.notice.value = { text: errorMessage(error) };
      });
    chosen.value = text;
    if (text === lesson.answers[0]) markDone(name, 'predicted');
  };
  return html`<div class="parts">
    <${Change} lesson=${lesson} />
    <${Question} name=${name} lesson=${lesson} chosen=${chosen.value} onAnswer=${answer} />
    ${chosen.value !== null && html`<div class="after"><${ReproduceStage} name=${name} session=${session} /><${CheckStage} name=${name} /></div>`}
  </div>`;
}

function Explanation({ name, lesson: { explanation = [], working = '' }, session }: LessonProps): VNode {
  const play = (): void => {
    const { trace } = session.branch.value;
    if (!session.isPlaying.value && session.at.value === trace.steps.length) session.goTo(initialPosition(trace));
    session.play();
  };
  return html`<div class="parts">
    <div class="explanation">${explanation.map((paragraph) => html`<p style=${`--length: ${paragraph.length}`}>${withCode(paragraph)}</p>`)}</div>
    <div>
      <h3>What to notice in this run</h3>
      <p>${withCode(working)}</p>
      <p class="buttons">
        <button type="button" onClick=${play}>${session.isPlaying.value ? 'Pause the run' : 'Play the run'}</button>
        <a class="button main" href=${lessonLink(name, 'bug')}>Next: introduce a bug</a>
      </p>
    </div>
  </div>`;
}

const DIFF_TAGS: Readonly<Record<string, string>> = { '-': 'del', '+': 'ins' };

function Change({ lesson: { bug = '', diff = '' } }: Pick<LessonProps, 'lesson'>): VNode {
  return html`<div class="change">
    <h3>The change</h3>
    <p>${withCode(bug)}</p>
    <pre class="diff">${diffLines(diff).map((line) => html`<${DIFF_TAGS[line.charAt(0)] ?? 'span'}>${line}<//>`)}</pre>
  </div>`;
}

interface QuestionProps extends Pick<LessonProps, 'name' | 'lesson'> {
  readonly chosen: string | null;
  readonly onAnswer: (text: string) => void;
}

function Question({ name, lesson: { question, answers, because }, chosen, onAnswer }: QuestionProps): VNode {
  const [right] = answers;
  const mixed = answers.toSorted((a, b) => (hashHex(a) < hashHex(b) ? -1 : 1));
  return html`<div>
    <h3><${Mark} name=${name} stage="predicted" />Predict what the changed protocol does</h3>
    <p>${withCode(question)}</p>
    <p class="buttons">${mixed.map((text) => {
      const kind = chosen === null ? '' : text === right ? 'right' : text === chosen ? 'wrong' : '';
      return html`<button type="button" class=${kind} onClick=${() => onAnswer(text)}><span>${withCode(text)}</span></button>`;
    })}</p>
    ${chosen !== null && html`<p role="status"><b>${chosen === right ? 'Correct.' : 'Not with this change.'}</b> ${withCode(because)}</p>`}
  </div>`;
}

function ReproduceStage({ name, session }: Pick<LessonProps, 'name' | 'session'>): VNode {
  const { at, branch, moment, choices } = session;
  const here = { at: at.value, branch: branch.value, moment: moment.value, choices: choices.value };
  const success = successAt(here);
  useEffect(() => {
    if (success !== null) markDone(name, 'broken');
  }, [success, name]);
  return html`<div>
    <h3><${Mark} name=${name} stage="broken" />Reproduce the bug</h3>
    <p>${success ?? 'Step forward to watch the bug happen. Then start over and choose the events yourself.'}</p>
    <p class="buttons"><button type="button" onClick=${() => startOver(name)}>Start over</button></p>
  </div>`;
}

function CheckStage({ name }: Pick<LessonProps, 'name'>): VNode {
  const verdict = useSignal('Can the correct protocol fail too? The model checker explores every interleaving.');
  const check = async (): Promise<void> => {
    verdict.value = 'Searching …';
    try {
      verdict.value = describeNothingFound(await searchProtocol(name).result);
    } catch (error) {
      verdict.value = errorMessage(error);
      return;
    }
    markDone(name, 'checked');
  };
  const names = COURSE.flatMap(({ protocols }) => protocols);
  const next = names[names.indexOf(name) + 1];
  return html`<div>
    <h3><${Mark} name=${name} stage="checked" />Model check the correct protocol</h3>
    <p role="status">${verdict}</p>
    <p class="buttons">
      <button type="button" onClick=${check}>Check</button>
      ${next !== undefined && html`<a href=${lessonLink(next, 'protocol')}>Next lesson</a>`}
      <a href="#lessons">All lessons</a>
    </p>
  </div>`;
}

function Mark({ name, stage }: Pick<LessonProps, 'name'> & { readonly stage: Stage }): VNode {
  return html`<span class="stages" aria-hidden="true"><i class=${isDone(name, stage) ? 'done' : ''}></i></span> `;
}

/** Renders the parts of a text that are between backticks as code. */
function withCode(text: string): readonly (string | VNode)[] {
  return text.split('`').map((part, index) => (index % 2 === 0 ? part : html`<code>${part}</code>`));
}
