import { test } from 'node:test';
import { IS_WIDE, sample } from '../support/seeds.ts';
import { survivesLinkCut } from './link-cut.ts';

for (const members of sample([3, 5], (count) => count === 3)) {
  for (let from = 0; from < members; from += 1) {
    for (let to = 0; to < members; to += 1) {
      if (from === to) continue;
      // Member 0 leads. The sample has a link from the leader, one to the leader, and one between followers.
      if (!IS_WIDE && !['0 1', '1 0', '1 2'].includes(`${from} ${to}`)) continue;
      test(`${members} members keep serving without the link from member ${from} to member ${to}`, () =>
        survivesLinkCut({ members, ends: [from, to], isOneWay: true }));
      test(`${members} members keep serving without the links between members ${from} and ${to}, while ${to} restarts`, () =>
        survivesLinkCut({ members, ends: [from, to], restarts: true }));
    }
  }
}
