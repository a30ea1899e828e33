/** The writes that the console offers. Each is a POST with its arguments in the URL, so its body is not read. */

import { type Content, html } from '../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../api/console.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import type { Namespace } from '../facade/store.ts';
import { requiredParameter, type Viewer } from './context.ts';
import { type Parameters, url } from './html.ts';

interface Action {
  readonly label: string;
  /** Asked before an action that cannot be undone. */
  readonly question?: string;
  readonly page: 'crons';
  readonly notice: string;
  /** Resolves with false or 0 if there was nothing to do. */
  run(store: Namespace, name: string): Promise<unknown>;
}

type ActionName = 'trigger' | 'remove';

const ACTIONS: Readonly<Record<ActionName, Action>> = {
  trigger: {
    label: 'Run now',
    question: 'Run this cron now?',
    page: 'crons',
    notice: 'The cron was triggered.',
    run: (store, name) => store.triggerCron(name),
  },
  remove: {
    label: 'Remove',
    question: 'Remove this cron?',
    page: 'crons',
    notice: 'The cron was removed.',
    run: (store, name) => store.removeCron(name),
  },
};

const UNCHANGED = 'unchanged';
const UNCHECKED =
  'The console could not check all indexes. If this key is in an indexed collection, run coterie collection repair.';

const NOTICES: ReadonlyMap<string, string> = new Map([
  ['saved', 'The value was saved.'],
  ['saved-unchecked', `The value was saved. ${UNCHECKED}`],
  ['deleted', 'The key was deleted.'],
  ['deleted-unchecked', `The key was deleted. ${UNCHECKED}`],
  ['revoked', 'The lease was revoked, and its keys were deleted.'],
  [UNCHANGED, 'Nothing was changed: it no longer exists, or is in another state.'],
  ['not-retried', 'No job was queued again. If its debounce key has a newer value, a failed job is deleted instead.'],
]);

function isActionName(name: string): name is ActionName {
  return Object.hasOwn(ACTIONS, name);
}

/** Renders nothing in a read-only console. */
export function actionButton({ allowWrites }: Viewer, name: ActionName, parameters: Parameters): Content {
  const { label, question } = ACTIONS[name];
  const confirmation = question !== undefined && html` data-confirm="${question}"`;
  return (
    allowWrites &&
    html`<form method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, { do: name, ...parameters })}"${confirmation}><button>${label}</button></form> `
  );
}

/** Resolves with the URL of the page to show next. */
export async function runAction(store: Namespace, query: URLSearchParams): Promise<string> {
  const action = requiredParameter(query, 'do');
  if (!isActionName(action))
    throw new InvalidArgumentError(
      `"do" must be an action on a queue, or one of save, delete, revoke, ${Object.keys(ACTIONS).join(', ')}: got "${action.slice(0, 40)}"`,
    );
  const { page, run } = ACTIONS[action];
  const name = requiredParameter(query, 'name');
  const result = await run(store, name);
  const notice = result === false || result === 0 ? UNCHANGED : action;
  return url(page, { notice });
}

/** A URL selects one of the fixed notices, so a link cannot put its own words on a page. */
export function noticeFor(query: URLSearchParams): string | null {
  const notice = query.get('notice') ?? '';
  return isActionName(notice) ? ACTIONS[notice].notice : (NOTICES.get(notice) ?? null);
}
