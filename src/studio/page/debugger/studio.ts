import { useSignal } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Size } from '../../../protocols/sizing.ts';
import { LabRun } from '../../lab/lab-run.ts';
import { LabFailure } from '../lab/lab-failure.ts';
import { LessonBar } from '../lessons/lesson-bar.ts';
import { Branches } from '../panes/branches.ts';
import { Choices } from '../panes/choices.ts';
import { Now } from '../panes/moment.ts';
import { Overview } from '../panes/overview.ts';
import { Properties } from '../panes/properties.ts';
import { Source } from '../panes/source.ts';
import { Comparison, Space } from '../panes/space.ts';
import { State } from '../panes/state.ts';
import { Steps } from '../panes/steps.ts';
import { WatchedFields } from '../panes/watched.ts';
import { prose } from '../prose.ts';
import { BudgetForm } from './budgets.ts';
import { CommandButton, type Commands, KeyList } from './commands.ts';
import { Notices } from './notices.ts';
import type { Session } from './session.ts';
import { RestrictionsBar, SizePicker } from './size-picker.ts';

/** On a narrow screen, these panes become tabs below the diagram. */
const PANES = {
  next: 'Next events',
  overview: 'Picture',
  state: 'State',
  source: 'Source',
  steps: 'Steps',
  branches: 'Branches',
} as const;

export interface Subject {
  readonly name: string;
  /** One sentence, shown in the header, on what to look for in this run. Default: why the opened run fails. */
  readonly goal: string | undefined;
  /** The sizes of a catalogue entry. Absent for any other protocol. */
  readonly size?: Size;
  /** How the model checker's instance is restricted. Absent if it is not, or if the run is simulated. */
  readonly restrictions?: string;
}

interface StudioProps {
  readonly session: Session;
  readonly commands: Commands;
  readonly subject: Subject;
  /** The protocol's `picture` export, if any. */
  readonly picture: unknown;
}

export function Studio({ session, commands, subject, picture }: StudioProps): VNode {
  const pane = useSignal<keyof typeof PANES>('next');
  const { check, odds, share, help, runOn } = commands;
  const { header } = session.run.branch.trace;
  const { parent, trace } = session.branch.value;
  const reason = parent === null ? trace.header.reason : undefined;
  const goal = subject.goal ?? (reason === undefined ? '' : `By step ${session.numberOf('last')}: ${reason}`);
  return html`
    <header class="top">
      <a class="brand" href="./">Coterie studio</a>
      <h1>${subject.name}</h1>
      <p class="goal">${prose(goal, session.timeline.value.nodes)}</p>
      <div class="actions">
        ${subject.size !== undefined && html`<${SizePicker} size=${subject.size} header=${header} />`}
        <${CommandButton} command=${check} label="Check from here" />
        <${BudgetForm} session=${session} check=${check.run} />
        <${CommandButton} command=${odds} label="Find likely cause" />
      </div>
      <div class="tools"><${CommandButton} command=${share} label="Share" /><${CommandButton} command=${help} /></div>
    </header>
    <${Notices} session=${session} />
    <${LessonBar} session=${session} />
    ${subject.restrictions !== undefined && html`<${RestrictionsBar} restrictions=${subject.restrictions} header=${header} />`}
    ${session.run instanceof LabRun && html`<${LabFailure} session=${session} run=${session.run} />`}
    <main key=${session} data-pane=${pane.value} data-nodes=${session.areAllNodesShown.value ? 'all' : 'one'}>
      <${Steps} session=${session} />
      <${Source} session=${session} />
      <div class="middle">
        <${Space} session=${session} />
        <${Comparison} session=${session} />
        <${Now} session=${session} commands=${commands} />
        <div class="panes" role="tablist">
          ${Object.entries(PANES).map(([name, title]) => {
            return html`<button type="button" role="tab" aria-selected=${pane.value === name} onClick=${() => {
              pane.value = name as keyof typeof PANES; // the cast is safe: `name` is a key of `PANES`
            }}>${title}</button>`;
          })}
        </div>
        <div class="next">
          <h2>Next events <${CommandButton} command=${runOn} label="Run randomly" /></h2>
          <${Choices} session=${session} />
        </div>
      </div>
      <aside>
        <${Properties} session=${session} />
        <${WatchedFields} session=${session} />
        <${State} session=${session} />
      </aside>
      <${Overview} session=${session} picture=${picture} />
      <${Branches} session=${session} />
    </main>
    <${KeyList} commands=${commands} />`;
}
