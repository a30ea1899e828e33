import { checkLab } from '../../lab/course/check-lab.ts';
import type { Lab } from '../../lab/course/lab.ts';
import { LABS } from '../../lab/course/labs/index.ts';
import { UsageError } from '../command.ts';
import { importModule } from '../modules/import-module.ts';
import { didYouMean } from '../output/did-you-mean.ts';

export function isLabModule(name: string): boolean {
  return /\.[cm]?[jt]s$/.test(name);
}

/** Loads a built-in lab by name, or a teacher's lab from its module. */
export async function loadLab(name: string): Promise<Lab> {
  if (isLabModule(name)) return checkLab((await importModule(name))['lab'], name);
  const lab = LABS.find((each) => each.name === name);
  if (lab !== undefined) return lab;
  const names = LABS.map((each) => each.name);
  const hint = didYouMean(name, names) ?? `expected one of ${names.join(', ')}, or a module (.ts, .js)`;
  throw new UsageError(`unknown lab '${name}': ${hint}`);
}
