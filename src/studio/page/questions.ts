import { computed, effect, signal } from '@preact/signals';
import { html, render } from 'htm/preact';
import type { VNode } from 'preact';
import type { QuestionRequest, QuestionResult, Reply } from './answer.ts';
import { keepFocus } from './keep-focus.ts';
import { candidatesOf, describeOutcome, mark } from './prediction.ts';
import {
  asQuestionFile,
  CHOICES,
  type Choice,
  changed,
  describeCall,
  describeReport,
  optionsOf,
  type Question,
  settingOf,
} from './question.ts';
import { ManualLink } from './site/manual-link.ts';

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
/** The possible results that were last shown, before the user changed the question. */
const before = signal<readonly string[]>([]);
const opened = signal<string | null>(null);
/** What the student has chosen for the current question. While it is null, the result stays hidden. */
const prediction = signal<readonly string[] | 'skipped' | null>(null);

const possible = computed(() => {
  const { data } = answerOf(reply.value) ?? {};
  return new Map(data?.possible?.map(({ observed, execution }) => [describeOutcome(observed), execution]));
});

let worker: Worker | null = null;
let latestRequest = 0;

/** Sends the question to the web worker whenever the question changes. Replies to earlier requests are ignored. */
effect(() => {
  if (question.value === null) return;
  // The search for an earlier question could keep this one waiting for a long time.
  if (reply.peek() === null) {
    worker?.terminate();
    worker = null;
  }
  worker ??= listen(new Worker(new URL('./answer.ts', import.meta.url), { type: 'module' }));
  latestRequest += 1;
  reply.value = null;
  opened.value = null;
  prediction.value = null;
  worker.postMessage({ number: latestRequest, question: asQuestionFile(question.value) } satisfies QuestionRequest);
});

function listen(to: Worker): Worker {
  to.addEventListener('message', ({ data }: MessageEvent<Reply>) => {
    if (data.number === latestRequest) reply.value = data;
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
      <p class="goal">Predict which outcomes are possible, and compare with the model checker, which explores every interleaving. Then change the call semantics or the fault model.</p>
      <${ManualLink} />
    </header>
    <main class="home questions">
      <nav aria-label="Example questions"><ol>${examples.value.map(({ number, question: each }) => {
        return html`<li><button type="button" aria-current=${each.title === value?.title} onClick=${() => select(number)}>${each.title}</button></li>`;
      })}</ol></nav>
      ${value !== null && html`<section><${QuestionForm} question=${value} /><${Prediction} question=${value} /><${Answers} /></section>`}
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
  const { field, label } = choice;
  const options = question.value === null ? [] : optionsOf(question.value, choice);
  const setting = settingOf(question.value, choice);
  const onChange = ({ currentTarget }: { readonly currentTarget: HTMLSelectElement }): void => {
    if (prediction.value !== null && reply.value !== null) before.value = [...possible.value.keys()];
    if (question.value !== null)
      question.value = changed(question.value, field, options[currentTarget.selectedIndex]?.[0]);
  };
  return html`<label class=${setting === settingOf(original.value, choice) ? '' : 'set'}>${label}
    <select onChange=${onChange}>${options.map(([value, text]) => html`<option key=${text} selected=${value === setting}>${text}</option>`)}</select>
  </label>`;
}

const PROMPTS: Readonly<Record<string, string>> = {
  values: 'Which values can be read?',
  outcomes: 'Which combinations of results are possible? Any other proves that the server is wrong.',
  generals: 'Is there a protocol in which both generals heed the order and always decide alike?',
};

function Prediction({ question: asked }: { readonly question: Question }): VNode {
  const heading = html`<h3>${PROMPTS[asked.asks ?? 'values']}</h3>`;
  const result = answerOf(reply.value);
  if (result === null) return heading;
  const { value: chosen } = prediction;
  return html`${heading}
    <p class="quiet assumptions">${result.assumptions}</p>
    ${chosen === null && html`<${PredictionForm} key=${result} question=${asked} result=${result} />`}
    ${chosen !== null && chosen !== 'skipped' && html`<${Verdict} question=${asked} result=${result} chosen=${chosen} />`}`;
}

interface ResultProps {
  readonly question: Question;
  readonly result: QuestionResult;
}

function PredictionForm({ question: asked, result }: ResultProps): VNode {
  const onSubmit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    prediction.value = new FormData(event.currentTarget).getAll('prediction').map(String);
  };
  const skip = (): void => {
    prediction.value = 'skipped';
  };
  const isYesOrNo = asked.asks === 'generals';
  return html`<form class="prediction" onSubmit=${onSubmit}>
    <fieldset>
      <legend>${isYesOrNo ? 'Your answer' : 'Your answer: select all that are possible, which may be none'}</legend>
      ${candidatesOf(asked, result).map(
        (each) =>
          html`<label><input type=${isYesOrNo ? 'radio' : 'checkbox'} name="prediction" value=${each} required=${isYesOrNo} />${each}</label>`,
      )}
    </fieldset>
    <button>Show the result</button> <button type="button" onClick=${skip}>Skip</button>
  </form>`;
}

const VERDICTS = {
  right: 'Right.',
  wrong: 'Wrong.',
  undecided: 'Right so far, but the search stopped at its limit.',
} as const;

function Verdict({ question: { asks }, result, chosen }: ResultProps & { readonly chosen: readonly string[] }): VNode {
  const { verdict, missing, impossible } = mark(chosen, result);
  const listed = (outcomes: readonly string[]): string =>
    outcomes.map((each) => (each.includes(',') ? `(${each})` : each)).join(', ');
  const line = (label: string, outcomes: readonly string[]): VNode | false =>
    outcomes.length > 0 && html`<p>${label}: ${listed(outcomes)}</p>`;
  return html`<div class=${`verdict ${verdict}`} role="status">
    <p><b>${VERDICTS[verdict]}</b> Your answer: ${listed(chosen) || 'none'}</p>
    ${asks !== 'generals' && [line('Missing', missing), line('Not possible', impossible)]}
  </div>`;
}

/**
 * Lists the possible results of the question's calls. Results that the user's last change made impossible stay visible,
 * struck through.
 */
function Answers(): VNode | null {
  const { value } = reply;
  if (value === null) return html`<p class="quiet" role="status">Searching …</p>`;
  if ('error' in value) return html`<p class="broken" role="status">Invalid question: ${value.error}</p>`;
  if (prediction.value === null) return null;
  const now = [...possible.value.keys()];
  if (now.length === 0) return html`<pre>${value.answer.text}</pre>`;
  const gone = before.value.filter((each) => !now.includes(each));
  const execution = possible.value.get(opened.value ?? '');
  return html`<div class="answers" role="status">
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

document.body.replaceChildren();
keepFocus();
render(html`<${Questions} />`, document.body);
