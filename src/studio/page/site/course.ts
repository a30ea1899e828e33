/** The syllabus, and the searchable list of all lessons. Both show the user's progress. */
import { signal } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import {
  handoutAddress,
  type ListedLab,
  type ListedLesson,
  type ListedUnit,
  SETUP_PAGE,
} from '../../lessons/syllabus.ts';
import { isDone, STAGE_LABELS, STAGES } from '../lessons/progress.ts';
import { SiteHeader } from './site-header.ts';

export interface CourseProps {
  readonly units: readonly ListedUnit[];
}

const wanted = signal('');

export function Syllabus({ units }: CourseProps): VNode {
  const required = units.slice(0, units.findLastIndex(({ lab }) => lab !== null) + 1);
  return html`
    <${SiteHeader} current="syllabus" />
    <main class="home syllabus">
      <h1>Syllabus</h1>
      <p class="lead">In this course you build a sharded, replicated key-value store. Take the units in order: each lab follows the lessons that it needs.
        ${' '}Lessons and questions run in your browser. For the labs, <a href=${SETUP_PAGE}>install Coterie</a>.</p>
      <${NextLesson} units=${units} />
      ${required.map((unit, index) => html`<${Unit} key=${unit.theme} ...${unit} theme=${`${index + 1}. ${unit.theme}`} />`)}
      <section class="theme further">
        <h2>Further lessons</h2>
        <p>No lab needs these lessons.</p>
        <dl>${units.slice(required.length).map(
          ({ theme, lessons }) => html`<div>
            <dt>${theme}</dt>
            <dd>${lessons.map(({ name, title }) => html`<a href=${`#lesson=${name}`}>${title}</a>`)}</dd>
          </div>`,
        )}</dl>
      </section>
    </main>`;
}

export function Lessons({ units }: CourseProps): VNode {
  const word = wanted.value.toLowerCase();
  const found = units.flatMap(({ theme, lessons }): ListedUnit[] => {
    const shown = lessons.filter(({ name, what, title }) => {
      return `${theme} ${name} ${what} ${title}`.toLowerCase().includes(word);
    });
    return shown.length === 0 ? [] : [{ theme, lessons: shown, questions: [], lab: null }];
  });
  const onInput = ({ currentTarget }: { readonly currentTarget: HTMLInputElement }): void => {
    wanted.value = currentTarget.value;
  };
  return html`
    <${SiteHeader} current="lessons" />
    <main class="home">
      <h1>Lessons</h1>
      <p class="lead">Each lesson explains a protocol and shows it working. It then makes one change, and asks you what goes wrong.
        ${' '}The <a href="#syllabus">syllabus</a> says which lessons each lab needs.</p>
      <${NextLesson} units=${units} />
      <div class="tools">
        <input type="search" placeholder="Find a protocol" aria-label="Find a protocol" value=${wanted} onInput=${onInput} />
        <p>RPC semantics: <a href="./questions.html">Ask the model checker</a></p>
      </div>
      ${found.length === 0 && html`<p>No lesson matches.</p>`}
      ${found.map((unit) => html`<${Unit} key=${unit.theme} ...${unit} />`)}
    </main>`;
}

/** Links to the first lesson not yet started. */
function NextLesson({ units }: CourseProps): VNode | null {
  const next = units.flatMap(({ lessons }) => lessons).find(({ name }) => !isDone(name, 'predicted'));
  if (next === undefined) return null;
  return html`<p><a class="button main" href=${`#lesson=${next.name}`}>Next lesson: ${next.title}</a></p>`;
}

function Unit({ theme, lessons, questions, lab }: ListedUnit): VNode {
  const done = lessons.filter(({ name }) => isDone(name, 'predicted')).length;
  return html`<section class="theme">
    <h2>${theme} <span class="quiet">${done} of ${lessons.length}</span></h2>
    <ol>${lessons.map((each) => html`<${Item} key=${each.name} ...${each} />`)}</ol>
    ${
      questions.length > 0 &&
      html`<details>
        <summary>${questions.length} questions for the model checker</summary>
        ${questions.map(({ number, title }) => html`<p><a href=${`questions.html#${number}`}>${title}</a></p>`)}
      </details>`
    }
    ${lab !== null && html`<${LabLink} ...${lab} />`}
  </section>`;
}

export function LabLink({ name, title, summary }: ListedLab): VNode {
  return html`<a class="lab-link" href=${handoutAddress(name)}><b>${title}</b><span>${summary}</span></a>`;
}

function Item({ name, what, year, title }: ListedLesson): VNode {
  const done = STAGES.filter((stage) => isDone(name, stage));
  const summary = done.map((stage) => STAGE_LABELS[stage]).join(', ');
  const marks = STAGES.map((stage) => html`<i class=${done.includes(stage) ? 'done' : ''}></i>`);
  return html`<li>
    <span class="stages" role="img" aria-label=${done.length === 0 ? 'not started' : summary} title=${summary}>${marks}</span>
    <a href=${`#lesson=${name}`}>${title}</a>
    <span class="what">${what}</span>
    <span class="quiet"><a href=${`#run=${name}`} title="Step through the correct protocol">${name}</a> ${year}</span>
  </li>`;
}
