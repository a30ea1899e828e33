import type { JobDetails } from './job-status.ts';

const VARYING_FIELDS = ['stack', 'addedAt', 'dueAt', 'startedAt', 'finishedAt', 'host', 'pid'];

/** Returns a job without the fields that differ from run to run, so that a test can compare all the others. */
export function stableFieldsOf(job: JobDetails<unknown> | null): object | null {
  return job && Object.fromEntries(Object.entries(job).filter(([name]) => !VARYING_FIELDS.includes(name)));
}
