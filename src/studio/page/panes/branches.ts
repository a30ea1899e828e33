import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Branch } from '../../runs/run.ts';
import type { Session } from '../debugger/session.ts';
import { icon } from '../graphics/signs.ts';

/** The list of the run's branches, indented by depth. */
export function Branches({ session }: { readonly session: Session }): VNode {
  const here = session.branch.value;
  return html`<section class="branches" aria-label="Branches"><ul>
    ${session.branches.value.map((branch) => {
      const isHere = branch === here;
      const [violation] = branch.violations;
      return html`<li key=${branch.name} style=${{ '--depth': depthOf(branch) }}>
        <button type="button" aria-current=${isHere ? 'true' : null} onClick=${() => session.goTo(endOf(branch), branch)}>
          ${branch.parent !== null && icon('branch')}<b>${branch.name}</b>
          <span class="quiet">${branch.parent === null ? '' : `from step ${session.numberOf(branch.from, branch)}, `}${session.numberOf('last', branch)} steps</span>
          ${violation !== undefined && html`<span class="broken">✕ ${violation.property} at step ${session.numberOf(violation.at, branch)}</span>`}
        </button>
        ${!isHere && html`<button type="button" aria-pressed=${session.other.value === branch} onClick=${() => session.compareWith(branch)}>Compare</button>`}
      </li>`;
    })}
  </ul></section>`;
}

function depthOf({ parent }: Branch): number {
  return parent === null ? 0 : depthOf(parent) + 1;
}

/** Returns the step at which to open a branch: its first violation, or else its end. */
function endOf({ violations, trace }: Branch): number {
  return violations[0]?.at ?? trace.steps.length;
}
