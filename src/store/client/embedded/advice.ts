/** Says what to do when the cluster rejects an instance's data. */
import { RemovedAsCorruptError, RemovedAsLostError, salvageAdvice } from '../../server/index.ts';
import { MemberError } from '../kv/errors.ts';

function rejoinAdvice(directory: string): string {
  return `move "${directory}" aside and start again; this instance will then rejoin the cluster and copy its data`;
}

export function describeDifferingData(directory: string): string {
  return (
    `the data in "${directory}" differs from that of the other instances. Keep that directory, ` +
    `which may hold the only correct data: ${rejoinAdvice(directory)}`
  );
}

/**
 * Replaces the advice in a `lostData` or `removed` error. The original suggests CLI commands to replace the member, but
 * an embedded instance does that by itself when it starts with an empty directory.
 */
export function withInstanceAdvice(error: Error, directory: string): Error {
  const remedy = rejoinAdvice(directory);
  if (error instanceof RemovedAsCorruptError) return new MemberError('removed', describeDifferingData(directory));
  if (error instanceof RemovedAsLostError) {
    const what = `the member in "${directory}" was replaced or removed while it was unreachable`;
    return new MemberError('removed', `${what}. ${salvageAdvice(directory)}. Then ${remedy}`);
  }
  switch ('code' in error ? error.code : '') {
    case 'lostData':
      return new MemberError(
        'lostData',
        `"${directory}" is missing data that other members have seen this member store. Either it is an old copy, or a ` +
          `copy of it has run in its place: check the addresses in 'coterie member list', and stop any such copy. If you do not have the current directory, ${remedy}`,
      );
    case 'removed':
      return new MemberError('removed', `the member in "${directory}" was replaced or removed: ${remedy}`);
    default:
      return error;
  }
}
