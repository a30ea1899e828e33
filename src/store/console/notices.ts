/**
 * Renders the notice that reports an action's result on the next page. A URL selects one of the fixed notices, and the
 * name in it is shown as data, so a link cannot inject its own sentence into a page.
 */
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import type { Parameters } from './html.ts';
import { countJobs } from './queue-health.ts';
import { inline } from './text.ts';

const SUBJECT_BYTES_MAX = 1_000;

/** `@` stands for the name of the action's object, and `#` for a number of jobs. */
const NOTICES = {
  saved: 'The value of @ was saved.',
  'saved-unchecked':
    'The value of @ was saved. The console could not check all indexes. If this key is in an indexed collection, run coterie collection repair.',
  'already-saved': 'The key @ already has this value.',
  deleted: 'The key @ was deleted.',
  'deleted-unchecked':
    'The key @ was deleted. The console could not check all indexes. If this key is in an indexed collection, run coterie collection repair.',
  revoked: 'The lease @ was revoked, and its keys were deleted.',
  trigger: 'The cron @ was triggered.',
  remove: 'The cron @ was removed.',
  'no-cron': 'The cron @ no longer exists.',
  retry: 'The job @ was queued again.',
  discard: 'The job @ was deleted.',
  cancel: 'The job @ was cancelled.',
  'run-now': 'The job @ is due now.',
  'change-delay': 'The job @ has a new due time.',
  unchanged: 'Nothing was changed: the job @ no longer exists, or is in another state.',
  'not-retried':
    'The job @ was not queued again: it is no longer a failed job. If its debounce key has a newer value, a failed job is deleted instead.',
  pause: 'The queue @ was paused.',
  resume: 'The queue @ was resumed.',
  drain: 'Removed # from the queue @.',
  'pause-group': 'The group @ was paused.',
  'resume-group': 'The group @ was resumed.',
  'drain-group': 'Removed # from the group @.',
  'retry-failed': 'Queued # again in the queue @.',
  'discard-failed': 'Deleted # from the queue @.',
  'none-retried':
    'No job was queued again in the queue @. If its debounce key has a newer value, a failed job is deleted instead.',
} as const;

export type NoticeName = keyof typeof NOTICES;

/**
 * The query parameters of a notice. The browser removes them from the address, so that a reload does not repeat the
 * notice.
 */
export const NOTICE_PARAMETERS: readonly string[] = ['subject', 'jobs', 'notice'];

/** @param subject  from `subjectOf` */
export function noticeParameters(notice: NoticeName, subject: string, jobs?: number): Parameters {
  return { subject, jobs, notice };
}

export function renderNotice(notice: NoticeName, subject: string, jobs: number): Html {
  const [before = '', after = ''] = NOTICES[notice].replace('#', countJobs(jobs)).split('@');
  return html`${before}${inline(subject, SUBJECT_BYTES_MAX)}${after}`;
}

export function noticeIn(query: URLSearchParams): Content {
  const notice = query.get('notice') ?? '';
  return isNoticeName(notice) && renderNotice(notice, query.get('subject') ?? '', Number(query.get('jobs')) || 0);
}

function isNoticeName(name: string): name is NoticeName {
  return Object.hasOwn(NOTICES, name);
}
