import { formatBytes } from '../../kernel/size.ts';
import type { Overview } from '../../store/sharding/placement/messages.ts';

/**
 * Describes the progress of a copy into the groups `targets`. Groups report their sizes only now and then, so a size of 0
 * does not mean that nothing has been copied, and a short copy ends before its first report.
 */
export function describeCopy({ groups }: Pick<Overview, 'groups'>, targets: readonly number[]): string {
  const bytes = groups.reduce((sum, { group, bytes }) => sum + (targets.includes(group) ? bytes : 0), 0);
  return bytes === 0 ? 'copying the keys' : `${formatBytes(bytes)} copied`;
}
