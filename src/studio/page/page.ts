import { html } from 'htm/preact';
import { render, type VNode } from 'preact';
import { errorMessage } from '../../kernel/realms.ts';
import { keepFocus } from './keep-focus.ts';
import { hideLoading, showLoading } from './loading.ts';
import type { CourseProps } from './site/course.ts';

let leave: (() => void) | null = null;

/** Routes on the URL fragment: a run, a lesson, a section, or the home page. */
async function show(): Promise<void> {
  if (!/[#&](?:run|trace)=/.test(location.hash)) {
    leave?.();
    const name = new URLSearchParams(location.hash.slice(1)).get('lesson');
    if (name !== null) leaveHome();
    if (name !== null) return (await import('./lessons/open-lesson.ts')).openLesson(name);
    const { hash } = location;
    const page = await pageAt(hash);
    if (location.hash !== hash) return; // the user has moved on while the page loaded
    document.title = 'Coterie studio';
    hideLoading();
    render(page, document.body);
  } else {
    leaveHome();
    const { showAddress, leaveRun } = await import('./debugger/show-run.ts');
    leave = leaveRun;
    await showAddress();
  }
}

async function pageAt(hash: string): Promise<VNode> {
  if (hash === '#syllabus') return withUnits((await import('./site/course.ts')).Syllabus);
  if (hash === '#lessons') return withUnits((await import('./site/course.ts')).Lessons);
  if (hash === '#labs') return withUnits((await import('./site/guides.ts')).Labs);
  if (hash === '#own') return html`<${(await import('./site/guides.ts')).OwnProtocol} />`;
  if (hash !== '#store') return html`<${(await import('./site/home.ts')).Home} />`;
  const scenarios = await (await fetch('./scenarios.json')).json();
  return html`<${(await import('./site/guides.ts')).StoreScenarios} scenarios=${scenarios} />`;
}

async function withUnits(page: (props: CourseProps) => VNode): Promise<VNode> {
  return html`<${page} units=${await (await fetch('./course.json')).json()} />`;
}

/** Replaces the home page or a section with a status line, because a run can take seconds to open. */
function leaveHome(): void {
  if (document.querySelector('main.home') !== null) showLoading('Loading');
}

function showError(error: unknown): void {
  const text = errorMessage(error);
  leave?.();
  hideLoading();
  render(html`<p class="failed" role="alert">${text}<br /><a href="./">Home</a></p>`, document.body);
}

/** Opens a trace file that was dropped on the page. */
async function open(file: File): Promise<void> {
  const { showTrace, leaveRun } = await import('./debugger/show-run.ts');
  leave = leaveRun;
  const bytes = await file.arrayBuffer();
  const text = await Promise.try(() => new TextDecoder('utf-8', { fatal: true }).decode(bytes)).catch((cause) => {
    throw new Error(`${file.name} is not UTF-8 text: save it as UTF-8, without compression`, { cause });
  });
  await showTrace(text);
}

keepFocus();
addEventListener('dragover', (event) => event.preventDefault());
addEventListener('drop', (event) => {
  event.preventDefault();
  const [file] = event.dataTransfer?.files ?? [];
  if (file !== undefined) open(file).catch(showError);
});
addEventListener('hashchange', () => show().catch(showError));
show().catch(showError);
