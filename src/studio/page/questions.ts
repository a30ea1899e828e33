import { computed, effect, signal } from '@preact/signals';
import { html, render } from 'htm/preact';
import type { VNode } from 'preact';
import type { Observation, QuestionRequest, QuestionResult, Reply } from './answer.ts';
import { CHOICES, type Choice, changed, describeCall, describeReport, optionOf, type Question } from './question.ts';

interface Example {
  /** The number of the question's file, which is also the page's URL fragment. */
  readonly number: number;
  readonly question: Question;
}

const examples = signal<readonly Example[]>([]);
const question = signal<Question | null>(null);
/** The example question that the user selected, as it was before the user changed any setting. */
const original = signal<Question | null>(null);
const reply = signal<Reply | null>(null);
/** The possible results from the previous answer, before the user last changed the question. */
const before = signal<readonly string[]>([]);
const opened = signal<string | null>(null);
const isWaiting = signal(false);

const possible = computed(() => {
  const { data } = answerOf(reply.value) ?? {};
  return new Map(data?.possible?.map(({ observed, execution }) => [describe(observed), execution]));
});

let worker: Worker | null = null;
let latestRequest = 0;

/** Sends the question to the web worker whenever the question changes. Replies to earlier requests are ignored. */
effect(() => {
  if (question.value === null) return;
  worker ??= listen(new Worker(new URL('./answer.ts', import.meta.url), { type: 'module' }));
  latestRequest += 1;
  isWaiting.value = true;
  worker.postMessage({ number: latestRequest, question: question.value } satisfies QuestionRequest);
});

function listen(to: Worker): Worker {
  to.addEventListener('message', ({ data }: MessageEvent<Reply>) => {
    if (data.number !== latestRequest) return;
    isWaiting.value = false;
    reply.value = data;
  });
  return to;
}

/** The questions page: shows a call's possible outcomes, and how they change with the semantics and the fault model. */
function Questions(): VNode {
  if (examples.value.length === 0) void load();
  const { value } = question;
  return html`
    <header class="top">
      <a class="brand" href="./">Coterie studio</a>
      <nav class="sections" aria-label="Sections"><a href="./#syllabus">Syllabus</a></nav>
      <h1>RPC semantics</h1>
      <p class="goal">Change the call semantics and the fault model to see which outcomes are possible. The model checker explores every interleaving.</p>
    </header>
    <main class="home questions">
      <nav aria-label="Example questions"><ol>${examples.value.map(({ number, question: each }) => {
        return html`<li><button type="button" aria-current=${each.title === value?.title} onClick=${() => select(number)}>${each.title}</button></li>`;
      })}</ol></nav>
      ${value !== null && html`<section><${QuestionForm} question=${value} /><${Answers} /></section>`}
    </main>`;
}

async function load(): Promise<void> {
  examples.value = await (await fetch('./questions.json')).json();
  openLinked();
  addEventListener('hashchange', openLinked);
}

function select(number: number): void {
  history.replaceState(null, '', `#${number}`);
  openLinked();
}

function openLinked(): void {
  const linked = examples.value.find(({ number }) => location.hash === `#${number}`) ?? examples.value[0];
  if (linked !== undefined) open(linked.question);
}

function open(chosen: Question): void {
  before.value = [];
  opened.value = null;
  reply.value = null;
  original.value = chosen;
  question.value = chosen;
}

function QuestionForm({ question: { program = [], title, semantics } }: { readonly question: Question }): VNode {
  return html`<h2>${title}${question.value === original.value ? '' : html` <button type="button" onClick=${() => original.value !== null && open(original.value)}>Reset</button>`}</h2>
    <ol class="program">${program.map((call) => html`<li><code>${describeCall(call)}</code> <span class="quiet">${describeReport(call)}</span></li>`)}</ol>
    ${
      semantics !== undefined &&
      html`<div class="promises">${CHOICES.map((choice) => html`<${SettingSelect} key=${choice.field} choice=${choice} />`)}</div>`
    }`;
}

function SettingSelect({ choice }: { readonly choice: Choice }): VNode {
  const { field, label, options } = choice;
  const at = optionOf(question.value, choice);
  const onChange = ({ currentTarget }: { readonly currentTarget: HTMLSelectElement }): void => {
    before.value = [...possible.value.keys()];
    opened.value = null;
    if (question.value !== null)
      question.value = changed(question.value, field, options[currentTarget.selectedIndex]?.[0]);
  };
  return html`<label class=${at === optionOf(original.value, choice) ? '' : 'set'}>${label}
    <select onChange=${onChange}>${options.map(([, text], index) => html`<option selected=${index === at}>${text}</option>`)}</select>
  </label>`;
}

/**
 * Lists the possible results of the question's calls. Results that the user's last change made impossible stay visible,
 * struck through.
 */
function Answers(): VNode {
  const { value } = reply;
  if (value === null) return html`<p class="quiet" role="status">Searching …</p>`;
  if ('error' in value) return html`<p class="broken" role="status">Invalid question: ${value.error}</p>`;
  const now = [...possible.value.keys()];
  if (now.length === 0) return html`<pre>${value.answer.text}</pre>`;
  const gone = before.value.filter((each) => !now.includes(each));
  const execution = possible.value.get(opened.value ?? '');
  return html`<div class="answers" aria-busy=${isWaiting.value} role="status">
      <h3>${value.answer.complete ? 'All possible outcomes' : 'Possible outcomes (search incomplete)'}</h3>
      ${now.map((each) => {
        const isNew = before.value.length > 0 && !before.value.includes(each);
        return html`<button type="button" class=${isNew ? 'new' : ''} aria-expanded=${each === opened.value} onClick=${() => {
          opened.value = each === opened.value ? null : each;
        }}>${each}${isNew && html` <small>new</small>`}</button>`;
      })}
      ${gone.map((each) => html`<del>${each}</del>`)}
    </div>
    ${
      execution === undefined
        ? html`<p class="quiet">Select an outcome to see a run that produces it.</p>`
        : html`<h3>Shortest run with outcome ${opened.value}</h3><ol class="run">${execution.map((step) => html`<li>${step}</li>`)}</ol>`
    }`;
}

function answerOf(from: Reply | null): QuestionResult | null {
  return from !== null && 'answer' in from ? from.answer : null;
}

function describe(observed: readonly Observation[]): string {
  return observed
    .map((each) => ('value' in each ? each.value : each.report === 'noKey' ? 'no key' : each.report))
    .join(', ');
}

document.body.replaceChildren();
render(html`<${Questions} />`, document.body);
