/**
 * The one rule for a server or an instance without data. It joins a cluster that any other member has, and founds one
 * only once all others have said that they have none. A majority is not enough, because a member that has not answered
 * may be the one with the data.
 */

/** What another member has said about its cluster. */
export type ClusterAnswer = 'hasId' | 'hasNone' | 'silent';

export type FoundingStep =
  | { readonly type: 'join'; readonly through: readonly string[] }
  | { readonly type: 'wait'; readonly awaited: readonly string[] }
  | { readonly type: 'found' };

/** @param answers  by name, for each of the other listed members */
export function decideFounding(answers: ReadonlyMap<string, ClusterAnswer>): FoundingStep {
  const namesWith = (answer: ClusterAnswer): string[] =>
    [...answers.keys()].filter((name) => answers.get(name) === answer);
  const [through, awaited] = [namesWith('hasId'), namesWith('silent')];
  if (through.length > 0) return { type: 'join', through };
  return awaited.length > 0 ? { type: 'wait', awaited } : { type: 'found' };
}

/** @param members  the name and address of each awaited member */
export function describeAwaited(members: readonly string[]): string {
  return `${members.join(' and ')} cannot be reached, and may have the data: start ${members.length === 1 ? 'it' : 'them'}`;
}
