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

/** The completed stages of each lesson. Saved in local storage and never sent to a server. */
export const progress: Signal<Readonly<Record<string, readonly Stage[]>>> = signal(
  JSON.parse(localStorage.getItem(KEY) ?? '{}'),
);

export function isDone(name: string, stage: Stage): boolean {
  return progress.value[name]?.includes(stage) === true;
}

export function markDone(name: string, stage: Stage): void {
  if (isDone(name, stage)) return;
  progress.value = { ...progress.value, [name]: [...(progress.value[name] ?? []), stage] };
  localStorage.setItem(KEY, JSON.stringify(progress.value));
}
