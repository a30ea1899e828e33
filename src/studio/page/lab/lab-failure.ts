import { useComputed } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { STYLE } from '../../../lab/histories/picture/style.ts';
import { drawHistory, type HistoryPicture } from '../../lab/history-picture.ts';
import type { LabRun } from '../../lab/lab-run.ts';
import type { Session } from '../debugger/session.ts';

const LEGEND = [
  ['offending', 'wrong or missing reply'],
  ['last', 'the order that explains the other replies'],
  ['concurrent', 'ran at the same time'],
  ['aside', 'unrelated'],
] as const;

/** Why the current branch of a lab's run fails, in the words of `lab test`, beside the clients' history. */
export function LabFailure({ session, run }: { readonly session: Session; readonly run: LabRun }): VNode {
  session.violations.value; // redraws after each change of the run
  const branch = session.branch.value;
  const failure = run.failureOf(branch);
  const { value: picture } = useComputed(() => {
    session.timeline.value;
    return drawHistory(run.historyOf(run.branch), run.failureOf(run.branch));
  });
  const { excerpt } = run.explanation;
  const warning = run.solution?.warning ?? null;
  return html`<details class="lab" open>
    <summary>${failure === null ? 'No failure in this branch' : html`<b class="failing">${failure.property}</b> fails <button type="button" onClick=${() => session.goTo(failure.shownStep)}>Go to step ${session.numberOf(failure.shownStep)}</button>`}</summary>
    ${warning !== null && html`<p class="changed" role="alert">${warning}</p>`}
    <div class="sides">
      <section class="explanation" aria-label="Explanation">
        ${
          failure === null
            ? html`<p>Every reply so far is well formed and linearizable. A branch is not checked for deadlines, costs or the test's own conditions.</p>`
            : html`<pre>${failure.property}: ${failure.message}</pre>`
        }
        ${branch === run.recorded && excerpt !== '' && html`<details><summary>The steps, as the terminal shows them</summary><pre class="excerpt">${excerpt}</pre></details>`}
      </section>
      <section class="history" aria-label="History">
        ${picture.bars.length === 0 ? html`<p class="quiet">The clients have had no operations.</p>` : html`<${History} session=${session} picture=${picture} />`}
      </section>
    </div>
  </details>`;
}

const LABEL_PX = 340;
const MARGIN_PX = 16;

const PANEL_STYLE = `
* { box-sizing: border-box; }
main { max-width: none; }
.row a { cursor: pointer; }
.row .offending { background: var(--wrong); }
.row .offending span { min-width: max-content; color: var(--wrong); font-weight: 600; }
.row .last { box-shadow: 0 0 0 1.5px var(--ink); }
`;

/** The picture has its own stylesheet, which a shadow root keeps apart from the page's. */
function History({ session, picture }: { readonly session: Session; readonly picture: HistoryPicture }): VNode {
  const host = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (host.current === null) return;
    const root = host.current.shadowRoot ?? host.current.attachShadow({ mode: 'open' });
    root.innerHTML = `<style>${STYLE}${PANEL_STYLE}</style>${picture.html}`;
    for (const { id, invokeAt, completeAt } of picture.bars)
      root.getElementById(id)?.addEventListener('click', () => session.goTo(completeAt ?? invokeAt));
    const view = root.querySelector('section');
    const label = root.querySelector('.offending span') ?? root.querySelector('.field');
    const bar = root.querySelector('.offending') ?? label;
    if (view === null || label === null || bar === null) return;
    // The operations that explain a reply come before it, so it goes to the right edge.
    const end = Math.max(bar.getBoundingClientRect().right, label.getBoundingClientRect().left + LABEL_PX);
    view.scrollLeft += end + MARGIN_PX - view.getBoundingClientRect().right;
  }, [session, picture]);
  const marks = LEGEND.filter(([mark]) => picture.bars.some((bar) => bar.mark === mark));
  return html`<div ref=${host}></div>
    <p class="quiet legend">
      ${marks.map(([mark, text]) => html`<span key=${mark}><i class=${mark}></i>${text}</span>`)}
      <span>Click an operation to go to its reply.${picture.omitted > 0 && ` ${picture.omitted} earlier operations are not drawn.`}</span>
    </p>`;
}
