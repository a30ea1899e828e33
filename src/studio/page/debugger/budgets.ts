import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Budgets } from '../../../runtimes/check/process/options.ts';
import { LabRun } from '../../lab/lab-run.ts';
import { STUDIO_FAULTS } from '../../runs/system.ts';
import type { Session } from './session.ts';

const LABELS: Readonly<Record<keyof Budgets, string>> = {
  crashes: 'Crashes',
  drops: 'Lost messages',
  duplicates: 'Duplicated messages',
  partitions: 'Partitions',
  corruptions: 'Corrupted messages',
  timers: 'Timers that fire',
};

/** A button and its form, which set the faults and timers that "Check from here" may use. */
export function BudgetForm({ session, check }: { readonly session: Session; readonly check: () => void }): VNode {
  const budgets = session.budgets.value;
  const { system, whyNotExecuted } = session.run;
  // A counterexample is replayed by hand, so it can contain only the faults that manual stepping offers.
  const mayCorrupt = 'corruptions' in system.model.scope.faultsTried;
  const kinds: readonly (keyof Budgets)[] = [
    // A lab's search may delay any message for ever, which covers losses and partitions.
    ...(session.run instanceof LabRun ? (['crashes', 'duplicates'] as const) : STUDIO_FAULTS),
    ...(mayCorrupt ? (['corruptions'] as const) : []),
    'timers',
  ];
  const onChange = (kind: keyof Budgets, input: HTMLInputElement): void => {
    if (!input.reportValidity()) return;
    const { [kind]: _, ...others } = session.budgets.value;
    session.budgets.value = input.value === '' ? others : { ...others, [kind]: input.valueAsNumber };
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    document.getElementById('budgets')?.hidePopover();
    check();
  };
  const reset = (): void => {
    session.budgets.value = system.budgets;
  };
  return html`<button type="button" popovertarget="budgets" disabled=${whyNotExecuted !== null} title=${whyNotExecuted}>Fault budget</button>
    <form id="budgets" class="budgets" popover="auto" aria-label="Fault budget" onSubmit=${onSubmit}>
      <p>From this step on, the model checker tries every run with at most:</p>
      ${kinds.map((kind) => {
        const isUnlimited = budgets[kind] === Number.POSITIVE_INFINITY || (kind === 'timers' && !(kind in budgets));
        return html`<label key=${kind}>${LABELS[kind]}
          <input type="number" min="0" max="1000" step="1" placeholder=${isUnlimited ? 'no limit' : '0'}
            value=${Number.isFinite(budgets[kind]) ? budgets[kind] : ''}
            onChange=${({ currentTarget }: { readonly currentTarget: HTMLInputElement }) => onChange(kind, currentTarget)} />
        </label>`;
      })}
      <p><button class="main">Run the check</button> <button type="button" onClick=${reset}>Reset</button></p>
    </form>`;
}
