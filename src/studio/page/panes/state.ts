import { useSignal } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { APP } from '../../../lab/course/lab.ts';
import { CLIENTS } from '../../../lab/scenarios/protocol.ts';
import { LabRun } from '../../lab/lab-run.ts';
import type { NodeMoment, ProcessMoment } from '../../runs/run.ts';
import { ABSENT, type Pair, pairsOf, partsOf } from '../../views/state-parts.ts';
import type { Field, Session } from '../debugger/session.ts';
import { icon } from '../graphics/signs.ts';

/** Maximum printed length of a value shown inline. Longer values are expandable. */
const LINE_MAX = 44;
const TO_LAST_CHANGE = 'Go to the last change of this field';

/** The state panel: the selected node's state, or all nodes side by side. */
export function State({ session }: { readonly session: Session }): VNode {
  // A lab's application has no state.
  const nodes = session.moment.value.nodes.filter(({ node }) => !(session.run instanceof LabRun && node === APP));
  const areAll = session.areAllNodesShown.value;
  const selected = nodes.find(({ node }) => node === session.node.value);
  const tabs = nodes.map(({ node, isUp, processes }) => {
    const hasChanged = processes.some(({ before }) => before !== null);
    const select = (): void => {
      session.node.value = node;
      session.areAllNodesShown.value = false;
    };
    return html`<button type="button" role="tab" aria-selected=${!areAll && node === session.node.value}
      class=${`${hasChanged ? 'changed' : ''} ${isUp ? '' : 'down'}`} onClick=${select}>${node}</button>`;
  });
  return html`<section class="state" aria-label="State">
    <div class="tabs" role="tablist">${tabs}
      <button type="button" role="tab" aria-selected=${areAll} onClick=${() => {
        session.areAllNodesShown.value = true;
      }}>All nodes</button>
    </div>
    ${areAll ? html`<${Tables} session=${session} nodes=${nodes} />` : selected && html`<${Node} session=${session} moment=${selected} />`}
  </section>`;
}

function Node({ session, moment }: { readonly session: Session; readonly moment: NodeMoment }): VNode {
  const { node, isUp, processes, timers } = moment;
  const tree = useRef<HTMLElement>(null);
  useLayoutEffect(() => showChange(tree.current), [moment]);
  return html`<div class="tree" ref=${tree}>
    ${!isUp && html`<p class="quiet">${node} is down. Its in-memory state is lost; only its disk survives.</p>`}
    ${processes.map((process) => html`<${Process} key=${`${node}/${process.name}`} session=${session} node=${node} process=${process} />`)}
    ${timers.length > 0 && html`<p class="timers">${icon('timer')} ${timers.join(', ')}</p>`}
  </div>`;
}

/** Scrolls the state tree to the first changed field. */
function showChange(tree: HTMLElement | null): void {
  if (tree === null || tree.scrollHeight <= tree.clientHeight) return;
  tree.querySelector('.changed:not(:has(.changed))')?.scrollIntoView({ block: 'nearest' });
}

interface ProcessProps {
  readonly session: Session;
  readonly node: string;
  readonly process: ProcessMoment;
}

function Process({ session, node, process: { name, state, before } }: ProcessProps): VNode {
  return html`<ul>
    ${name !== '' && html`<li class="process">${name}</li>`}
    ${pairsOf(before ?? state, state).map(({ part, was, now }) => {
      return html`<${Part} key=${part} session=${session} field=${{ node, process: name, path: [part] }} was=${was} now=${now} />`;
    })}
  </ul>`;
}

interface PartProps {
  readonly session: Session;
  readonly field: Field;
  readonly was: unknown;
  readonly now: unknown;
}

/** One field of the state tree. It is expanded if something inside it changed, unless the user has toggled it. */
function Part({ session, field, was, now }: PartProps): VNode {
  const choice = useSignal<boolean | null>(null);
  const hasChanged = !equal(was, now);
  const isBoth = was !== ABSENT && now !== ABSENT;
  const whole = now === ABSENT ? was : now;
  const text = print(whole);
  const isLong = text.length > LINE_MAX && partsOf(whole).length > 0;
  const isOpen = isLong && (choice.value ?? (hasChanged && isBoth));
  const path = field.path.join('.');
  const toggle = (): void => {
    choice.value = !isOpen;
  };
  const onValueClick = (): void => {
    // Dragging over a value selects its text.
    if (getSelection()?.isCollapsed !== false) session.toLastChange(field);
  };
  const value = isOpen ? summaryOf(whole) : text;
  const old = hasChanged && was !== ABSENT && !isOpen ? html`<del>${shortened(print(was))}</del>` : null;
  return html`<li class=${hasChanged ? 'changed' : ''}>
    <div class="part">
      ${isLong && html`<button type="button" class="fold" aria-expanded=${isOpen} aria-label=${`Parts of ${path}`} onClick=${toggle}></button>`}
      <button type="button" class="field" title=${TO_LAST_CHANGE} onClick=${() => session.toLastChange(field)}>${field.path.at(-1)}</button>
      <code onClick=${onValueClick}>${old}${now !== ABSENT && html`<ins class=${isOpen ? 'quiet' : ''}>${shortened(value)}</ins>`}</code>
      <button type="button" class="icon watch" aria-pressed=${session.isWatched(field)} title="Watch this field and plot it in the diagram"
        aria-label=${`Watch ${path}`} onClick=${() => session.watch(field)}>${icon('watch')}</button>
    </div>
    ${isOpen && html`<${Parts} session=${session} field=${field} pairs=${pairsOf(was, now)} />`}
  </li>`;
}

/** Maximum number of children shown in full. Beyond it, unchanged children are hidden behind a button. */
const PARTS_MAX = 12;

interface PartsProps extends Pick<PartProps, 'session' | 'field'> {
  readonly pairs: readonly Pair[];
}

function Parts({ session, field, pairs }: PartsProps): VNode {
  const areAll = useSignal(false);
  const changed = pairs.filter(({ was, now }) => !equal(was, now));
  const shown =
    areAll.value || pairs.length <= PARTS_MAX ? pairs : changed.length > 0 ? changed : pairs.slice(0, PARTS_MAX);
  const left = pairs.length - shown.length;
  const showAll = (): void => {
    areAll.value = true;
  };
  return html`<ul>
    ${shown.map(({ part, was, now }) => {
      return html`<${Part} key=${part} session=${session} field=${{ ...field, path: [...field.path, part] }} was=${was} now=${now} />`;
    })}
    ${left > 0 && html`<li><button type="button" class="more" onClick=${showAll}>and ${left} more</button></li>`}
  </ul>`;
}

/** Returns the item count of an expanded collection, or the empty string for an object. */
function summaryOf(value: unknown): string {
  const { length } = partsOf(value);
  return Array.isArray(value) || value instanceof Map || value instanceof Set
    ? `${length} ${length === 1 ? 'item' : 'items'}`
    : '';
}

const SHOWN_MAX = 200;

function shortened(text: string): string {
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)} …` : text;
}

interface TableProps {
  readonly session: Session;
  readonly nodes: readonly NodeMoment[];
}

/** A table for each name of a process, with one row per field and one column per node that runs such a process. */
function Tables({ session, nodes }: TableProps): VNode {
  const serversFirst = nodes.toSorted((a, b) => Number(a.node === CLIENTS) - Number(b.node === CLIENTS));
  const names = new Set(serversFirst.flatMap((each) => each.processes.map(({ name }) => name)));
  return html`<div class="table">${Array.from(names, (name) => {
    const running = serversFirst.filter(({ processes }) => processes.some((each) => each.name === name));
    return html`<${TableOfProcess} key=${name} session=${session} name=${name} nodes=${running} />`;
  })}</div>`;
}

function TableOfProcess({ session, name, nodes }: TableProps & { readonly name: string }): VNode {
  const columns = nodes.map((each) => {
    const process = each.processes.find((one) => one.name === name);
    const pairs = process === undefined ? [] : pairsOf(process.before ?? process.state, process.state);
    return new Map(pairs.map((pair) => [pair.part, pair]));
  });
  const fields = new Set(columns.flatMap((pairs) => [...pairs.keys()]));
  return html`<table>
    <thead><tr><th>${name}</th>${nodes.map(({ node }) => html`<th scope="col">${node}</th>`)}</tr></thead>
    <tbody>${Array.from(fields, (field) => {
      const cells = nodes.map(({ node }, index) => {
        const onClick = (): void => session.toLastChange({ node, process: name, path: [field] });
        return html`<${Cell} pair=${columns[index]?.get(field)} onClick=${onClick} />`;
      });
      return html`<tr><th scope="row">${field}</th>${cells}</tr>`;
    })}</tbody>
  </table>`;
}

function Cell({ pair, onClick }: { readonly pair: Pair | undefined; readonly onClick: () => void }): VNode {
  if (pair === undefined) return html`<td></td>`;
  const { was, now } = pair;
  const hasChanged = !equal(was, now);
  return html`<td class=${hasChanged ? 'changed' : ''}><button type="button" class="field" title=${TO_LAST_CHANGE} onClick=${onClick}>
    ${hasChanged && was !== ABSENT && html`<del>${shortened(print(was))}</del> `}${now !== ABSENT && shortened(print(now))}
  </button></td>`;
}
