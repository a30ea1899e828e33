/**
 * Runs an action. Every failure shows the same page: what is known of the outcome, and the form again with the typed
 * text.
 */
import { blameNestedValue } from '../../kernel/data/nesting.ts';
import { type Content, html } from '../../kernel/html/template.ts';
import { errorMessage } from '../../kernel/realms.ts';
import type { ConsoleSection } from '../api/console.ts';
import { ClosedError, RefusedError, UnavailableError, UnknownOutcomeError } from '../client/kv/errors.ts';
import { ALLOW_WRITES, capitalize } from '../pages/elements.ts';
import { ACTIONS, type ActionName, type ActionObject, describeObject } from './actions.ts';
import type { PageContext } from './context.ts';
import { MESSAGE_LENGTH_MAX, statusOf } from './error-status.ts';
import { type Form, valueIn } from './form.ts';
import type { View } from './frame.ts';
import { alert, link, pick, url } from './html.ts';
import { removeCron, triggerCron, triggerForm } from './pages/crons.ts';
import { deleteKey } from './pages/delete.ts';
import { editForm, saveKey } from './pages/edit.ts';
import { delayForm } from './pages/job.ts';
import { revokeLease } from './pages/leases.ts';
import { changeFailed, changeJob, changePause, drain } from './queue-actions.ts';

interface Handler {
  /**
   * Runs the action. Resolves with the URL to redirect to, or with a page that requests confirmation again or continues
   * a bulk action.
   */
  run(context: PageContext, text: string): Promise<string | View>;
  /** Renders the action's form again after a failure. Present only if the action posts a text. */
  form?(context: PageContext, text: string): Content;
}

const HANDLERS: Readonly<Record<ActionName, Handler>> = {
  save: { run: saveKey, form: ({ query }, text) => editForm(pick(query, 'key', 'digest', 'revision', 'style'), text) },
  delete: { run: deleteKey },
  revoke: { run: revokeLease },
  trigger: { run: triggerCron, form: (context, at) => triggerForm(context, context.query.get('name') ?? '', at) },
  remove: { run: removeCron },
  retry: { run: (context) => changeJob(context, 'retry') },
  discard: { run: (context) => changeJob(context, 'discard') },
  cancel: { run: (context) => changeJob(context, 'cancel') },
  'run-now': { run: (context) => changeJob(context, 'run-now') },
  'change-delay': {
    run: (context, delay) => changeJob(context, 'change-delay', delay),
    form: (context, delay) => delayForm(context, pick(context.query, 'name', 'id', 'digest'), delay),
  },
  pause: { run: (context) => changePause(context, 'pause') },
  resume: { run: (context) => changePause(context, 'resume') },
  drain: { run: (context) => drain(context, 'drain') },
  'pause-group': { run: (context) => changePause(context, 'pause-group') },
  'resume-group': { run: (context) => changePause(context, 'resume-group') },
  'drain-group': { run: (context) => drain(context, 'drain-group') },
  'retry-failed': { run: (context) => changeFailed(context, 'retry-failed') },
  'discard-failed': { run: (context) => changeFailed(context, 'discard-failed') },
};

/** The page that shows each kind of object, and the parameters that select it. */
const PAGES: Readonly<Record<ActionObject, readonly [ConsoleSection, string, ...string[]]>> = {
  key: ['Keys', 'key', 'key', 'digest'],
  lease: ['Leases', 'lease', 'id'],
  cron: ['Crons', 'crons'],
  job: ['Queues', 'job', 'name', 'id', 'digest'],
  queue: ['Queues', 'queue', 'name'],
  group: ['Queues', 'group', 'name', 'group'],
};

export function sectionOf(action: ActionName): ConsoleSection {
  return PAGES[ACTIONS[action].object][0];
}

/** Runs an action, and resolves with a page or with a URL to redirect to. Never rejects. */
export async function runAction(
  context: PageContext,
  action: ActionName,
  readForm: () => Promise<Form>,
): Promise<string | View> {
  const { run, form } = HANDLERS[action];
  let text: string | null = null;
  try {
    if (form !== undefined) text = valueIn(await readForm());
    if (!context.allowWrites) throw new RefusedError('permissionDenied', `this console is read-only. ${ALLOW_WRITES}`);
    return await run(context, text ?? '');
  } catch (thrown) {
    const error = blameNestedValue(thrown);
    const { label, object } = ACTIONS[action];
    const [, page, ...parameters] = PAGES[object];
    return {
      title: label,
      status: statusOf(error),
      header: html`<h1>${capitalize(describeObject(context.query))}</h1>`,
      main: [
        alert(describeFailure(context, action, error)),
        text !== null && (form?.(context, text) ?? null),
        html`<p class="pager">${link(url(page, pick(context.query, ...parameters)), `Show the ${object}`)}</p>`,
      ],
    };
  }
}

/**
 * Describes a failed action. It says "Not saved", "Not deleted" and so on only if the error proves that the write was
 * not executed.
 */
function describeFailure({ allowWrites }: PageContext, action: ActionName, error: unknown): string {
  const { object, done, isBulk } = ACTIONS[action];
  const cause =
    error instanceof UnavailableError || error instanceof UnknownOutcomeError ? error.why : errorMessage(error);
  const why = cause.slice(0, MESSAGE_LENGTH_MAX).replace(/\.$/, '');
  if (isBulk && allowWrites) return `Stopped: ${why}. Some jobs may have been ${done} before that.`;
  const hadNoEffect = statusOf(error) < 500 || error instanceof UnavailableError || error instanceof ClosedError;
  return hadNoEffect ? `Not ${done}: ${why}.` : `The ${object} may or may not have been ${done}: ${why}.`;
}
