import type { KeyValueInput, Operation } from '../../../lab/histories/index.ts';

const UNREAD = '(a value that was never read)';

/**
 * Gives one shared value to each write with an unknown outcome whose string value no operation read or compared
 * against. The history cannot tell those values apart, so the verdict stays the same. But the checker tries only one of
 * several equal operations, and with hundreds of different ones its search may not finish.
 */
export function mergeUnreadValues(history: readonly Operation<KeyValueInput>[]): Operation<KeyValueInput>[] {
  const read = new Set(history.flatMap(({ input, output }) => [output, 'expected' in input ? input.expected : null]));
  return history.map((operation) => {
    const { input, completeAt } = operation;
    const isUnread = 'value' in input && typeof input.value === 'string' && !read.has(input.value);
    return completeAt === null && isUnread ? { ...operation, input: { ...input, value: UNREAD } } : operation;
  });
}
