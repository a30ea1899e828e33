/**
 * The bootstrap rule for a server or instance without data: it joins a cluster if any other member has one, and founds
 * a new cluster only once all others have reported that they have none. A majority is not enough, because the member
 * that has not responded may have the data.
 */

/** Another member's response: it has a cluster id, has no cluster id, or has not responded. */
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
