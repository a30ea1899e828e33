import { address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { print } from '../../kernel/data/print.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import type { Action } from '../../runtimes/check/process/action.ts';
import { MessageEnd, messageOf, type Timeline } from '../views/timeline.ts';
import type { Choice } from './run.ts';

/** Looks up the messages that were sent up to some step of a run. */
export interface SentMessageIndex {
  /**
   * Returns the index in `timeline.messages` of the first equal message that is still in flight. If there is none,
   * returns the index of the last equal message sent, or null if no such message was sent.
   */
  readonly rowOf: (message: SentMessage) => number | null;
  /** Names a message by its sender and per-sender sequence number, as in `a.17`. */
  readonly nameOf: (row: number) => string;
}

/**
 * Converts a model checker action into a `Choice`: an event that the user can pick, with a stable name for use in
 * links. `text` is the action's description.
 */
export function toChoice(action: Action, text: string, sentMessages: SentMessageIndex): Choice {
  const chosen = 'transition' in action ? action.transition.doings.chosen : [];
  const options = chosen.length === 0 ? '' : `=${chosen.map((index) => index + 1).join('.')}`;
  const { name, ...choice } = described(action, sentMessages);
  return {
    name: name + options,
    text,
    chosen: 'transition' in action ? (action.transition.doings.values ?? []) : [],
    ...choice,
  };
}

function described(action: Action, { rowOf, nameOf }: SentMessageIndex): Omit<Choice, 'text' | 'chosen'> {
  const ofMessage = (
    type: 'deliver' | 'lose' | 'twice' | 'corrupt',
    message: SentMessage,
  ): Omit<Choice, 'text' | 'chosen'> => {
    const row = rowOf(message);
    const name = `${type}:${row === null ? `${message.from}>${message.to}` : nameOf(row)}`;
    return { name, type, node: nodeOf(message.to), message: row };
  };
  if ('corrupted' in action && action.corrupted !== undefined) {
    const { name, ...choice } = ofMessage('corrupt', action.corrupted.original);
    const twice = action.type === 'deliver' && action.duplicate ? '+twice' : '';
    return { name: `${name}:${action.corrupted.variant + 1}${twice}`, ...choice };
  }
  switch (action.type) {
    case 'deliver':
      return ofMessage(action.duplicate ? 'twice' : 'deliver', action.contents);
    case 'drop':
      return ofMessage('lose', action.contents);
    case 'input':
      return { name: `input:${action.input + 1}`, type: 'input', node: action.node, message: null };
    case 'cut':
      if (action.cut === 0) return { name: 'heal', type: 'heal', node: null, message: null };
      return { name: `cut:${action.side.join('+')}`, type: 'cut', node: null, message: null };
    case 'node':
    case 'failure':
      if (action.event.type === 'deliver') return ofMessage('deliver', action.event.message);
      return { ...atNode(action.node, action.event), node: action.node, message: null };
    default:
      return action satisfies never;
  }
}

type NodeEvent = Exclude<Extract<Action, { type: 'node' }>['event'], { readonly type: 'deliver' }>;

function atNode(node: NodeId, event: NodeEvent): Pick<Choice, 'name' | 'type'> {
  switch (event.type) {
    case 'boot':
      return { name: `restart:${node}`, type: 'restart' };
    case 'crash':
      return { name: `crash:${node}${event.survivors === 0 ? '' : `+${event.survivors}`}`, type: 'crash' };
    case 'local':
      return { name: `deliver:${event.message.from}>${event.message.to}`, type: 'deliver' };
    case 'timer': {
      const { process, timer } = event.timer;
      const name = typeof timer === 'string' ? timer : Object.values(timer).map(inName).join(',');
      return { name: `timer:${address(node, process)}:${name}`, type: 'timer' };
    }
    case 'synced':
      return { name: `disk:${node}`, type: 'disk' };
    case 'flushed':
      return { name: `disk:${address(node, event.flush.process)}:flush`, type: 'disk' };
    default:
      return event satisfies never;
  }
}

/** Indexes the messages sent in the first `at` steps. */
export function indexSentMessages(trace: Trace, timeline: Timeline, at: number): SentMessageIndex {
  const { messages, nodes } = timeline;
  const inFlight = messagesInFlight(timeline, at);
  return {
    rowOf: (message) => {
      const isIt = (row: number): boolean => equal(messageOf(trace, timeline, row, at), message);
      const found = inFlight.find(isIt);
      if (found !== undefined) return found;
      for (let row = messages.count - 1; row >= 0; row -= 1) {
        if ((messages.sentIn[row] ?? at) < at && isIt(row)) return row;
      }
      return null;
    },
    nameOf: (row) => {
      let number = 0;
      for (let each = 0; each <= row; each += 1) {
        if (messages.from[each] === messages.from[row] && messages.isCopy[each] === 0) number += 1;
      }
      return `${nodes[messages.from[row] ?? -1]}.${number}`;
    },
  };
}

/** Returns the indexes of the messages in flight after the first `at` steps. */
export function messagesInFlight(timeline: Timeline, at: number): readonly number[] {
  const found: number[] = [];
  for (let row = 0; row < timeline.messages.count; row += 1) {
    if (isInFlight(timeline, row, at)) found.push(row);
  }
  return found;
}

function isInFlight({ messages }: Timeline, row: number, at: number): boolean {
  if ((messages.sentIn[row] ?? at) >= at) return false;
  return messages.end[row] === MessageEnd.underWay || (messages.endedIn[row] ?? 0) >= at;
}

function inName(value: unknown): string {
  return typeof value === 'object' ? print(value) : String(value);
}
