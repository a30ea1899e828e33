import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { LabRun } from '../../lab/lab-run.ts';
import { type IconName, icon } from '../graphics/signs.ts';
import type { Session } from './session.ts';

/** A user command, with its keyboard shortcut, its icon, and a description for tooltips and the shortcut list. */
export interface Command {
  /** The `KeyboardEvent.key` value. Arrow keys may have the prefix `Shift+`. */
  readonly key: string;
  readonly description: string;
  readonly sign: IconName;
  readonly run: () => void;
  /** Why the command is not available in this run. Its key then shows this text. */
  readonly whyDisabled?: string;
  /** Whether the command has no button and no key, because it cannot work in any run of this kind. */
  readonly isHidden?: boolean;
}

export type CommandName =
  | 'back'
  | 'on'
  | 'backInNode'
  | 'onInNode'
  | 'nodeAbove'
  | 'nodeBelow'
  | 'cause'
  | 'consequence'
  | 'previous'
  | 'next'
  | 'first'
  | 'last'
  | 'play'
  | 'choose'
  | 'runOn'
  | 'check'
  | 'odds'
  | 'compare'
  | 'filter'
  | 'nearer'
  | 'farther'
  | 'whole'
  | 'order'
  | 'undo'
  | 'share'
  | 'help';

export type Commands = Readonly<Record<CommandName, Command>>;

/**
 * Commands that the surrounding page must implement, because `Session` (the UI state of one run) does not provide them.
 */
export interface PageActions {
  readonly check: () => void;
  readonly odds: () => void;
  readonly share: () => void;
  readonly help: () => void;
  readonly filter: () => void;
  readonly choose: () => void;
}

/** Number of actions that "Run randomly" executes. */
const RANDOM_STEPS = 20;

export function commandsOf(session: Session, page: PageActions): Commands {
  const { whyNotExecuted } = session.run;
  const unless = (why: string | null, run: () => void): Pick<Command, 'run' | 'whyDisabled'> => {
    if (why === null) return { run };
    const explain = (): void => {
      session.notice.value = { text: why };
    };
    return { run: explain, whyDisabled: why };
  };
  return {
    back: { key: 'ArrowLeft', description: 'Previous step', sign: 'back', run: () => session.step(-1) },
    on: { key: 'ArrowRight', description: 'Next step', sign: 'on', run: () => session.step(1) },
    backInNode: {
      key: 'Shift+ArrowLeft',
      description: 'Previous step of the selected node',
      sign: 'back',
      run: () => session.stepOfNode(-1),
    },
    onInNode: {
      key: 'Shift+ArrowRight',
      description: 'Next step of the selected node',
      sign: 'on',
      run: () => session.stepOfNode(1),
    },
    nodeAbove: {
      key: 'ArrowUp',
      description: 'Select the node above',
      sign: 'previous',
      run: () => session.selectNode(-1),
    },
    nodeBelow: {
      key: 'ArrowDown',
      description: 'Select the node below',
      sign: 'next',
      run: () => session.selectNode(1),
    },
    cause: { key: '[', description: 'Go to the cause of this step', sign: 'cause', run: () => session.toCause() },
    consequence: {
      key: ']',
      description: 'Go to the first effect of this step',
      sign: 'consequence',
      run: () => session.toConsequence(),
    },
    previous: {
      key: 'p',
      description: 'Previous fault or violation',
      sign: 'previous',
      run: () => session.toNotable(-1),
    },
    next: { key: 'n', description: 'Next fault or violation', sign: 'next', run: () => session.toNotable(1) },
    first: { key: 'Home', description: 'Go to the start', sign: 'first', run: () => session.toStart() },
    last: { key: 'End', description: 'Go to the end', sign: 'last', run: () => session.goTo(Number.POSITIVE_INFINITY) },
    play: { key: ' ', description: 'Play or pause', sign: 'play', run: () => session.play() },
    choose: {
      key: 'd',
      description: 'Focus the next events (choose with Tab and Enter)',
      sign: 'deliver',
      run: page.choose,
    },
    runOn: {
      key: 'r',
      description: `Run ${RANDOM_STEPS} steps on a random schedule`,
      sign: 'restart',
      ...unless(whyNotExecuted, () => session.runRandomly(RANDOM_STEPS)),
    },
    check: {
      key: 's',
      description: 'Run the model checker from this step',
      sign: 'search',
      ...unless(whyNotExecuted, page.check),
    },
    odds: {
      key: 'l',
      description: 'Find the step that made the violation likely',
      sign: 'odds',
      ...unless(whyNotExecuted, page.odds),
      // It needs more random runs than a lab's solution can execute while the user waits.
      isHidden: session.run instanceof LabRun,
    },
    compare: {
      key: 'c',
      description: 'Compare with the parent branch',
      sign: 'branch',
      run: () => session.compareWithParent(),
    },
    filter: { key: '/', description: 'Filter the steps', sign: 'search', run: page.filter },
    nearer: {
      key: '+',
      description: 'Zoom in',
      sign: 'nearer',
      run: () => session.diagram.value?.zoom(2),
    },
    farther: {
      key: '-',
      description: 'Zoom out',
      sign: 'farther',
      run: () => session.diagram.value?.zoom(0.5),
    },
    whole: {
      key: '0',
      description: 'Zoom to fit the whole run',
      sign: 'whole',
      run: () => session.diagram.value?.showWhole(),
    },
    order: {
      key: 't',
      description: 'Switch the axis between steps and time',
      sign: 'timer',
      run: () => session.toggleOrder(),
    },
    undo: { key: 'u', description: 'Undo the last choice', sign: 'undo', run: () => session.undo() },
    share: { key: 'y', description: 'Copy a link to this step', sign: 'share', run: page.share },
    help: { key: '?', description: 'Show keyboard shortcuts', sign: 'help', run: page.help },
  };
}

function offered(commands: Commands): readonly Command[] {
  return Object.values(commands).filter(({ isHidden }) => isHidden !== true);
}

/** Whether the key has its usual meaning where the focus is: it types, presses a control or scrolls. */
function isLeftToBrowser({ key, target }: KeyboardEvent): boolean {
  if (!(target instanceof Element)) return false;
  if (target.matches('input, textarea, select, dialog *, [popover] *')) return true;
  if (key === ' ' && target.matches('button, summary, [role="button"]')) return true;
  if (key === 'ArrowUp' || key === 'ArrowDown') return isInScrollingArea(target);
  // These keys move through the run, unless a panel itself has the focus.
  if (key === 'ArrowLeft' || key === 'ArrowRight') return isPanel(target) && target.scrollWidth > target.clientWidth;
  return [' ', 'Home', 'End'].includes(key) && isPanel(target) && target.scrollHeight > target.clientHeight;
}

function isPanel(element: Element): boolean {
  return getComputedStyle(element).overflowY === 'auto';
}

function isInScrollingArea(element: Element): boolean {
  const overflows = element.scrollHeight > element.clientHeight;
  if (element.parentElement === null) return overflows;
  return (overflows && isPanel(element)) || isInScrollingArea(element.parentElement);
}

/** Runs the command bound to a key, unless a modifier is held or the browser needs the key. */
export function onKey(event: KeyboardEvent, commands: Commands): void {
  if (event.ctrlKey || event.metaKey || event.altKey || isLeftToBrowser(event)) return;
  const key = event.shiftKey && event.key.startsWith('Arrow') ? `Shift+${event.key}` : event.key;
  const command = offered(commands).find((each) => each.key === key);
  if (command === undefined) return;
  event.preventDefault();
  command.run();
}

const SHOWN: Readonly<Record<string, string>> = {
  ArrowLeft: '←',
  ArrowRight: '→',
  ArrowUp: '↑',
  ArrowDown: '↓',
  'Shift+ArrowLeft': 'Shift ←',
  'Shift+ArrowRight': 'Shift →',
  ' ': 'Space',
};

export function keyOf({ key }: Command): string {
  return SHOWN[key] ?? key;
}

interface CommandButtonProps {
  readonly command: Command;
  /** Text beside the icon. Default: icon only. */
  readonly label?: string;
  /** Highlights the button as the suggested first action. */
  readonly isHighlighted?: boolean;
}

export function CommandButton({ command, label, isHighlighted = false }: CommandButtonProps): VNode | null {
  if (command.isHidden === true) return null;
  const { description, run, whyDisabled } = command;
  const title = whyDisabled ?? `${description} (${keyOf(command)})`;
  return html`<button type="button" class=${`${label === undefined ? 'icon' : ''} ${isHighlighted ? 'called' : ''}`} title=${title} aria-label=${label ?? description} disabled=${whyDisabled !== undefined} onClick=${run}>
    ${icon(command.sign)}${label}
  </button>`;
}

export function KeyList({ commands }: { readonly commands: Commands }): VNode {
  return html`<dialog id="keys" aria-label="Keyboard shortcuts">
    <form method="dialog"><h2>Keyboard shortcuts</h2><button class="icon" aria-label="Close">${icon('crash')}</button></form>
    <dl>${offered(commands).map((each) => html`<div><dt><kbd>${keyOf(each)}</kbd></dt><dd>${each.description}</dd></div>`)}</dl>
  </dialog>`;
}
