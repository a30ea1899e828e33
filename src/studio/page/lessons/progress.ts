import { type Signal, signal } from '@preact/signals';

/** A lesson's stages, as saved in local storage. `broken` means that the learner has reproduced the bug. */
export const STAGES = ['predicted', 'broken', 'checked'] as const;
export type Stage = (typeof STAGES)[number];

export const STAGE_LABELS: Readonly<Record<Stage, string>> = {
  predicted: 'predicted',
  broken: 'reproduced',
  checked: 'checked',
};

const KEY = 'coterie-course';

type Progress = Readonly<Record<string, readonly Stage[]>>;

const stored = (): Progress => JSON.parse(localStorage.getItem(KEY) ?? '{}');

/** The completed stages of each lesson. Saved in local storage, which all tabs share, and never sent to a server. */
const progress: Signal<Progress> = signal(stored());

// A page that returns from the browser's back/forward cache has missed the events of other tabs.
for (const type of ['storage', 'pageshow']) {
  addEventListener(type, () => {
    progress.value = stored();
  });
}

export function isDone(name: string, stage: Stage): boolean {
  return progress.value[name]?.includes(stage) === true;
}

export function markDone(name: string, stage: Stage): void {
  const latest = stored();
  progress.value = { ...latest, [name]: [...new Set(latest[name]).add(stage)] };
  localStorage.setItem(KEY, JSON.stringify(progress.value));
}
