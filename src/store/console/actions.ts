/**
 * The writes that the console offers. Each is a POST with its arguments in the URL. An action's confirmation prompt,
 * success notice and error message all take the target's name from those arguments, so they cannot name a different
 * target.
 */

import { type Content, html } from '../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../api/console.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { keyPrefix } from '../recipes/names.ts';
import { mayWrite, requiredParameter, type Viewer } from './context.ts';
import { type Parameters, toQuery, url } from './html.ts';
import { prefixSpan } from './key-scan.ts';
import { shortText, unescapeBytes } from './text.ts';

export type ActionObject = 'key' | 'lease' | 'cron' | 'job' | 'queue' | 'group';
export type JobAction = 'retry' | 'discard' | 'cancel' | 'run-now' | 'change-delay';
/**
 * Actions on a job group have their own names, so that neither a lost parameter nor an older member applies them to the
 * whole queue.
 */
export type PauseAction = 'pause' | 'resume' | 'pause-group' | 'resume-group';
export type BulkAction = 'drain' | 'drain-group' | 'retry-failed' | 'discard-failed';
export type ActionName = 'save' | 'delete' | 'revoke' | 'trigger' | 'remove' | PauseAction | JobAction | BulkAction;

interface Action {
  readonly object: ActionObject;
  readonly label: string;
  /** The past participle for error messages, as in "Not …" and "may have been …". */
  readonly done: string;
  /** The confirmation prompt, in which `@` stands for the target. Keys and leases have a confirmation page instead. */
  readonly question?: string;
  /** Whether the action consists of many writes, so that a failure can leave it partly done. Default: false. */
  readonly isBulk?: boolean;
}

const DRAIN = {
  label: 'Drain',
  done: 'removed',
  question: 'Remove @ without running them? This cannot be undone.',
  isBulk: true,
};

export const ACTIONS: Readonly<Record<ActionName, Action>> = {
  save: { object: 'key', label: 'Save', done: 'saved' },
  delete: { object: 'key', label: 'Delete', done: 'deleted' },
  revoke: { object: 'lease', label: 'Revoke', done: 'revoked' },
  trigger: { object: 'cron', label: 'Run now', done: 'triggered', question: 'Run @ now?' },
  remove: { object: 'cron', label: 'Remove', done: 'removed', question: 'Remove @?' },
  retry: { object: 'job', label: 'Retry', done: 'queued again', question: 'Retry @?' },
  discard: { object: 'job', label: 'Discard', done: 'deleted', question: 'Delete @? This cannot be undone.' },
  cancel: { object: 'job', label: 'Cancel', done: 'cancelled', question: 'Cancel @?' },
  'run-now': { object: 'job', label: 'Run now', done: 'rescheduled', question: 'Run @ now?' },
  'change-delay': { object: 'job', label: 'Change delay', done: 'rescheduled' },
  pause: { object: 'queue', label: 'Pause', done: 'paused' },
  resume: { object: 'queue', label: 'Resume', done: 'resumed' },
  drain: { object: 'queue', ...DRAIN },
  'pause-group': { object: 'group', label: 'Pause group', done: 'paused' },
  'resume-group': { object: 'group', label: 'Resume group', done: 'resumed' },
  'drain-group': { object: 'group', ...DRAIN, label: 'Drain group' },
  'retry-failed': { object: 'queue', label: 'Retry', done: 'queued again', question: 'Retry @?', isBulk: true },
  'discard-failed': {
    object: 'queue',
    label: 'Discard',
    done: 'deleted',
    question: 'Delete @? This cannot be undone.',
    isBulk: true,
  },
};

export function parseAction(query: URLSearchParams): ActionName {
  const name = requiredParameter(query, 'do');
  if (isActionName(name)) return name;
  throw new InvalidArgumentError(`"do" must be one of ${Object.keys(ACTIONS).join(', ')}: got "${name.slice(0, 40)}"`);
}

function isActionName(name: string): name is ActionName {
  return Object.hasOwn(ACTIONS, name);
}

/** Returns the name of the object that an action's URL selects. A URL holds only the beginning of a very long name. */
export function subjectOf(query: URLSearchParams): string {
  const { object } = ACTIONS[parseAction(query)];
  if (object === 'cron' || object === 'queue') return shortText(query.get('name') ?? '');
  if (object === 'group') return shortText(query.get('group') ?? '');
  const name = object === 'key' ? unescapeBytes(query.get('key') ?? '') : (query.get('id') ?? '');
  return shortText(name) + (query.has('digest') ? '…' : '');
}

/** Names the object of an action in a sentence, such as `the job "7" in the queue "mail"`. */
export function describeObject(query: URLSearchParams): string {
  const { object } = ACTIONS[parseAction(query)];
  const queue = object === 'job' || object === 'group' ? ` in the queue "${shortText(query.get('name') ?? '')}"` : '';
  return `the ${object} "${subjectOf(query)}"${queue}`;
}

interface ButtonOptions {
  readonly label?: string;
  /** The jobs to which a bulk action applies, such as "17 failed jobs". */
  readonly jobs?: string;
  /** Text to append to the confirmation prompt. */
  readonly details?: string;
  /** An input element for the form's `value` field. */
  readonly input?: Content;
}

/** Returns the button for an action on a cron, a queue, a group or a job, if the viewer may change it. */
export function actionButton(
  viewer: Viewer,
  action: ActionName,
  parameters: Parameters,
  { label = ACTIONS[action].label, jobs, details, input = null }: ButtonOptions = {},
): Content {
  const { object, question } = ACTIONS[action];
  const target = { do: action, ...parameters };
  const query = toQuery(target);
  const keys = keyPrefix(object === 'cron' ? 'cron' : 'queue', requiredParameter(query, 'name'));
  if (!mayWrite(viewer, prefixSpan(keys))) return null;
  const what = (jobs === undefined ? '' : `${jobs} in `) + describeObject(query);
  const asked = question?.replace('@', () => what).concat(details === undefined ? '' : `\n\n${details}`);
  return html`<form method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, target)}"${asked !== undefined && html` data-confirm="${asked}"`}>${input}<button>${label}</button></form> `;
}
