import { applyRules, type Candidate, type Rule } from './rules.ts';

/** Takes each job's progress by its id, in the order of the queue, which is also that of their revisions. */
export function candidates(jobs: Record<string, Partial<Candidate['progress']>>): Candidate[] {
  return Object.entries(jobs).map(([id, progress], index) => ({
    id,
    key: id,
    keyText: id,
    state: 'waiting',
    isBlocked: false,
    ownerOrTime: '',
    revision: index + 1,
    recordBytes: 0,
    progress: { attempts: 0, ...progress },
  }));
}

/** Returns the ids of the chosen jobs, joined. */
export function chosenBy(rules: Rule[], jobs: Parameters<typeof candidates>[0], count = 10): string {
  return applyRules(rules, candidates(jobs), count)
    .jobs.map(({ id }) => id)
    .join('');
}
