import { splitSize } from '../../protocols/sizing.ts';
import { counted } from '../../runtimes/check/counted.ts';
import { sizeOf } from '../../studio/load-sized.ts';
import { importModule } from '../modules/import-module.ts';

/**
 * Explains which nodes `--nodes` counted, because the verdict's bounds count all nodes. Returns the empty string if no
 * size was given.
 */
export async function describeChosenSize(subject: string, allNodes: number): Promise<string> {
  const { name, count } = splitSize(subject);
  if (count === null) return '';
  const size = await sizeOf(name, importModule);
  if (size.type === 'fixed' || allNodes <= count) return '';
  return `\nThe size, ${count}, is the number of ${size.counts}. The instance has ${counted(allNodes - count, 'more node')}.\n`;
}
