/**
 * Advice for the operator on an instance's data directory, when the cluster rejects that directory or still needs it.
 */

import { MemberError, UnavailableError } from '../../client/kv/errors.ts';
import { LostDataError, RemovedAsCorruptError, RemovedAsLostError, salvageAdvice } from '../../server/index.ts';
import { QuarantinedError } from '../../server/membership/readiness.ts';

function rejoinAdvice(directory: string): string {
  return `move "${directory}" aside and start again, with a "cluster" that lists a running member: this instance then rejoins and copies its data`;
}

function describeDifferingData(directory: string): string {
  return (
    `the data in "${directory}" differs from that of the other instances. First save a copy of that directory, ` +
    `which may hold the only correct data. Then ${rejoinAdvice(directory)}`
  );
}

export function describeUnfinishedHandover(directory: string): string {
  return (
    'this instance is closing before a handover to a new host has finished, and the store may have no quorum without it. ' +
    `Keep "${directory}", and start the instance on it again if 'coterie status' reports no quorum`
  );
}

/**
 * Replaces the advice in a `lostData` or `removed` error. The original suggests CLI commands to replace the member, but
 * an embedded instance does that by itself when it starts with an empty directory.
 */
export function withInstanceAdvice(error: Error, directory: string): Error {
  const remedy = rejoinAdvice(directory);
  if (error instanceof QuarantinedError) return new UnavailableError(describeDifferingData(directory));
  if (error instanceof RemovedAsCorruptError) return new MemberError('removed', describeDifferingData(directory));
  if (error instanceof RemovedAsLostError) {
    const what = `the member in "${directory}" was replaced or removed while it was unreachable`;
    return new MemberError('removed', `${what}. ${salvageAdvice(directory)}. Then ${remedy}`);
  }
  if (error instanceof LostDataError) {
    return new MemberError(
      'lostData',
      `"${directory}" is missing data that other members have seen it store. Either it is an old copy, or a copy of ` +
        "it has run in its place: check the addresses in 'coterie member list', and stop any such copy. " +
        `If you do not have the current directory, ${remedy}${error.note}`,
    );
  }
  if (!('code' in error) || error.code !== 'removed') return error;
  return new MemberError('removed', `the member in "${directory}" was replaced or removed: ${remedy}`);
}
