import { useComputed, useSignal } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { sourceOfLabStep } from '../../lab/handler.ts';
import { LabRun } from '../../lab/lab-run.ts';
import { parseSource, type ServedSource, type SourceFile, tokenize } from '../../source/file.ts';
import { type ExecutedMethod, type StepSource, sourceOfStep } from '../../source/handler.ts';
import { loadSources } from '../../source/load.ts';
import { loader } from '../consent.ts';
import type { Session } from '../debugger/session.ts';

/** Number of lines that stay visible above the highlighted code. */
const CONTEXT_LINES = 2;
/** Go is indented with tabs, and the panel is narrow. */
const TAB_SIZE = 2;

/** The protocol's source, with the handler of the current step highlighted. */
export function Source({ session }: { readonly session: Session }): VNode {
  const files = useSignal<readonly SourceFile[] | null>(null);
  useEffect(() => {
    if (session.run instanceof LabRun) {
      files.value = session.run.solution?.files.map(({ name, text }) => parseSource(name, text)) ?? [];
      return;
    }
    // A run that this version cannot execute was not produced by this source.
    const { whyNotExecuted, branch } = session.run;
    const loading = whyNotExecuted === null ? loadSources(branch.trace.header.subject, read) : Promise.resolve([]);
    void loading
      .catch(() => [])
      .then((loaded) => {
        files.value = loaded;
      });
  }, [session, files]);
  const { value } = files;
  if (value !== null && value.length > 0) return html`<${Listing} session=${session} files=${value} />`;
  return html`<section class=${value === null ? 'source' : 'source missing'} aria-label="Source">
    <p class="quiet">${value === null ? 'Loading the source …' : 'The source of this run is not available.'}</p>
  </section>`;
}

const fetched = new Map<string, Promise<unknown>>();

function fetchOnce<T>(address: string): Promise<T> {
  const json = fetched.get(address) ?? loader.text(address).then(JSON.parse);
  fetched.set(address, json);
  return json as Promise<T>;
}

/** The sources of the catalogue and the store are one file. Each of the user's modules has its own. */
function read(address: string): Promise<ServedSource | null> {
  const source = address.startsWith('src/')
    ? fetchOnce<Readonly<Record<string, ServedSource>>>('sources.json').then((all) => all[address] ?? null)
    : fetchOnce<ServedSource>(`source/${address}.json`);
  return source.catch(() => null);
}

/** What the user chose to see in place of the handler. It lasts until the step changes. */
interface Selection {
  readonly of: StepView;
  readonly file: SourceFile;
  readonly method: ExecutedMethod | null;
}

interface StepView {
  readonly source: StepSource | null;
}

function Listing({ session, files }: { readonly session: Session; readonly files: readonly SourceFile[] }): VNode {
  const { value: view } = useComputed((): StepView => {
    const [at, branch] = [session.at.value, session.branch.value];
    const step = branch.trace.steps[at - 1];
    if (step === undefined || !('process' in step)) return { source: null };
    if (!(session.run instanceof LabRun)) return { source: sourceOfStep(files, branch.sceneAt(at - 1), step) };
    const role = session.run.solution?.roles.get(step.process);
    return { source: role === undefined ? null : sourceOfLabStep(files, role, step) };
  });
  const selection = useSignal<Selection | null>(null);
  const previous = useRef(files.find(({ methods }) => methods.some(({ name }) => name === 'onMessage')) ?? files[0]);
  const selected = selection.value?.of === view ? selection.value : null;
  const { methods = [], handler = null } = view.source ?? {};
  const method = selected === null ? handler : selected.method;
  const file = selected?.file ?? handler?.file ?? previous.current;
  previous.current = file;
  const showMethod = (chosen: ExecutedMethod | undefined): void => {
    if (chosen !== undefined) selection.value = { of: view, file: chosen.file, method: chosen };
  };
  const sorted = useMemo(() => files.toSorted((a, b) => a.name.localeCompare(b.name)), [files]);
  const showFile = (chosen: SourceFile | undefined): void => {
    if (chosen !== undefined)
      selection.value = { of: view, file: chosen, method: handler?.file === chosen ? handler : null };
  };
  const overrides = methods.filter((each) => each.isOverride && each.file === files[0] && each !== method);
  return html`<section class="source" aria-label="Source">
    <header>
      <h2>Source</h2>
      <select aria-label="File" onChange=${onSelect((index) => showFile(sorted[index]))}>
        ${sorted.map((each, index) => html`<option value=${index} selected=${each === file}>${each.name}</option>`)}
      </select>
      <select aria-label="Methods that ran in this step" disabled=${handler === null} onChange=${onSelect((index) => showMethod(methods[index]))}>
        ${method === null && html`<option value="-1" selected>${handler === null ? 'no handler in this step' : 'methods that ran'}</option>`}
        ${methods.map((each, index) => html`<option key=${each} value=${index} selected=${each === method}>${'\u2002'.repeat(each.depth)}${each.label}</option>`)}
      </select>
      ${overrides.map((each) => html`<button type="button" onClick=${() => showMethod(each)}>Override: <code>${each.label}</code></button>`)}
    </header>
    ${file !== undefined && html`<${Lines} key=${file.name} file=${file} method=${method} />`}
  </section>`;
}

function onSelect(choose: (index: number) => void): (event: { readonly currentTarget: HTMLSelectElement }) => void {
  return ({ currentTarget }) => choose(Number(currentTarget.value));
}

function Lines({ file, method }: { readonly file: SourceFile; readonly method: ExecutedMethod | null }): VNode {
  const lines = useMemo(
    () =>
      tokenize(file).map((tokens) => ({
        indent: tokens[0]?.text.match(/^\s*/)?.[0].replaceAll('\t', ' '.repeat(TAB_SIZE)).length ?? 0,
        content: tokens.map(({ kind, text }) => (kind === 'plain' ? text : html`<span class=${kind}>${text}</span>`)),
      })),
    [file],
  );
  const list = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const box = list.current;
    const first = method?.lines[0];
    if (box === null || first === undefined) return;
    // `scrollIntoView` would scroll the page too. On a narrow screen, the box has no size until its tab is opened.
    const scroll = (): void => {
      const line = box.children[Math.max(0, first - 1 - CONTEXT_LINES)];
      if (line instanceof HTMLElement) box.scrollTop = line.offsetTop;
    };
    scroll();
    const observer = new ResizeObserver(scroll);
    observer.observe(box);
    return () => observer.disconnect();
  }, [method]);
  const marked = new Set(method?.lines);
  const [foldFrom, foldTo] = useMemo(() => lessonLines(file), [file]);
  const classOf = (line: number): string => {
    if (line === foldFrom) return 'fold';
    if (line > foldFrom && line <= foldTo) return 'folded';
    return marked.has(line) ? 'handler' : '';
  };
  return html`<ol ref=${list} tabindex="0" aria-label=${file.name} style=${`--tab-size: ${TAB_SIZE}`}>
    ${lines.map(({ indent, content }, index) => html`<li class=${classOf(index + 1)} style=${`--indent: ${indent}`}>${content}</li>`)}
  </ol>`;
}

/** Returns the first and last line of a buggy variant's lesson, which is folded because it contains the answer. */
function lessonLines({ code }: SourceFile): readonly [first: number, last: number] {
  const lines = code.split('\n');
  const first = lines.indexOf('export const lesson: Lesson = {');
  return first === -1 ? [0, 0] : [first + 1, lines.indexOf('};', first) + 1];
}
