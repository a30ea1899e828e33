/** Loads and shows the part of a lesson that the URL names. */
import { html, render } from 'htm/preact';
import type { VNode } from 'preact';
import type { Trace } from '../../../kernel/traces/trace.ts';
import type { Lesson } from '../../../protocols/entry.ts';
import { withoutLastSteps } from '../../lessons/lesson.ts';
import { pagesOf } from '../../lessons/lesson-pages.ts';
import { runWalkthrough } from '../../lessons/walkthrough.ts';
import { checkedModule } from '../../loader.ts';
import { openFound } from '../../open.ts';
import { loadPicture } from '../../views/picture.ts';
import { findLessonRun } from '../ask.ts';
import { loader } from '../consent.ts';
import { hideLoading } from '../loading.ts';
import { Bug } from './lesson-bug.ts';
import { Explanation } from './lesson-explanation.ts';
import { LessonFrame } from './lesson-frame.ts';
import { type LessonPart, lessonOf } from './lesson-links.ts';

export async function openLesson(name: string): Promise<void> {
  const { hash } = location;
  const lesson = await lessonOf(name); // load here first: a web worker cannot ask for consent to run the module
  const fields = new URLSearchParams(hash.slice(1));
  const part: LessonPart = fields.get('part') === 'bug' ? 'bug' : 'protocol';
  const { title = name } = lesson;
  const show = (content: VNode): void => {
    if (location.hash !== hash) return; // the user has moved on during the search
    document.title = `${title} · Coterie studio`;
    hideLoading();
    render(html`<${LessonFrame} name=${name} title=${title} part=${part}>${content}<//>`, document.body);
  };
  show(html`<p class="quiet" role="status">Preparing the run …</p>`);
  show(await (part === 'bug' ? loadBug(name, lesson) : loadExplanation(name, lesson, Number(fields.get('page')))));
}

async function loadExplanation(name: string, lesson: Lesson, page: number): Promise<VNode> {
  const module = await checkedModule(name, loader);
  const found =
    lesson.walkthrough === undefined
      ? { trace: await searchOnce(name, 'working'), positions: [] }
      : runWalkthrough(name, module, lesson.walkthrough);
  const pages = pagesOf(lesson, found);
  const first = Number.isInteger(page) ? Math.max(0, Math.min(page, pages.length) - 1) : 0;
  const [run, picture] = [openFound(found.trace, module), await loadPicture(name, loader)];
  return html`<${Explanation} name=${name} pages=${pages} first=${first} run=${run} picture=${picture} />`;
}

async function loadBug(name: string, lesson: Lesson): Promise<VNode> {
  const subject = `${name}/mistake`;
  const module = await checkedModule(subject, loader);
  const trace = await searchOnce(name, 'mistake');
  const [before, whole] = [withoutLastSteps(trace, lesson.stepsLeft), trace].map((each) => openFound(each, module));
  const picture = await loadPicture(subject, loader);
  return html`<${Bug} name=${name} lesson=${lesson} before=${before} whole=${whole} picture=${picture} />`;
}

const known = new Map<string, Promise<Trace>>();

function searchOnce(name: string, type: 'working' | 'mistake'): Promise<Trace> {
  const key = `${type} ${name}`;
  const found = known.get(key) ?? findLessonRun(name, type).result;
  known.set(key, found);
  return found;
}
