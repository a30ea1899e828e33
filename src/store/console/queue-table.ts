/** The table columns that the list of queues shares with the home page. */
import { formatDuration } from '../../kernel/duration.ts';
import { type Content, html } from '../../kernel/html/template.ts';
import { JobState } from '../recipes/queue/records/job-keys.ts';
import { link, url } from './html.ts';
import type { QueueHealth } from './queue-health.ts';
import { inline } from './text.ts';

export const QUEUE_HEADINGS: readonly string[] = [
  'Queue',
  'State',
  'Waiting',
  'Delayed',
  'Active',
  'Failed',
  'Oldest waiting',
  'Workers',
];

/**
 * Returns the cells of a queue's row.
 * @param baseUrl  the prefix of the URLs of the queue's pages
 * @param suffix  text to show after the queue's name
 */
export function queueCells(health: QueueHealth, baseUrl = '', suffix: Content = null): Content[] {
  const { name, counts, oldestWaitingMs, workers } = health;
  return [
    link(baseUrl + url('queue', { name }), [inline(name), suffix]),
    stateLabel(health),
    ...JobState.map((state) => {
      const count =
        state === 'failed' && counts.failed > 0 ? html`<b class="wrong">${counts.failed}</b>` : counts[state];
      return counts[state] === 0 ? 0 : link(baseUrl + url('queue', { name, state }), count);
    }),
    oldestWaitingMs !== null && formatDuration(oldestWaitingMs, 0),
    workers,
  ];
}

export function stateLabel({ state, unserved, pausedGroups = 0 }: QueueHealth): Content {
  const groups = `${pausedGroups.toLocaleString('en')} paused ${pausedGroups === 1 ? 'group' : 'groups'}`;
  return [
    state === 'paused' || unserved > 0 ? html`<b class="wrong">${state}</b>` : state,
    pausedGroups > 0 && html`, <b class="wrong">${groups}</b>`,
  ];
}
