import { jumpIn, type OddsAt } from '../likely.ts';
import { findOdds, searchFromHere, type Work } from './ask.ts';
import type { Session } from './session.ts';

/** Searches all that can follow from here, and offers what is found. */
export async function check(session: Session): Promise<void> {
  const { run } = session;
  const { branch, at } = run;
  const work = searchFromHere(run, (states) =>
    showProgress(session, work, `Searching all that can follow: ${count(states)} states …`),
  );
  showProgress(session, work, 'Searching all that can follow …');
  const result = await work.answer;
  const states = count(result.states);
  if (result.type === 'nothing') {
    session.notice.value = {
      text: result.isAll
        ? `Nothing can go wrong from here: ${states} states.`
        : `Nothing is wrong in ${states} states; there are more.`,
    };
    return;
  }
  const { choices, property } = result;
  session.goTo(at, branch);
  session.takeAll(choices);
  session.hasActed.value = false;
  session.notice.value = { text: `'${property}' breaks here, in the fewest steps. Go back, and find out why.` };
}

/** Finds out when it became likely that something goes wrong. */
export async function findCause(session: Session): Promise<void> {
  session.odds.value = [];
  const work = findOdds(session.run, ({ at, wrong, runs }) => {
    session.odds.value = [...session.odds.value, { at, share: wrong / runs }].sort((a, b) => a.at - b.at);
  });
  showProgress(session, work, 'Going back to one moment after another, and running on from each by chance …');
  const odds = await work.answer;
  const known = new Map(odds.map((each) => [each.at, each]));
  const jump = jumpIn(known);
  if (jump === null) {
    session.notice.value = {
      text: `No step up to here makes it more likely: ${shareOf(known.get(0))} of all runs go wrong from the very start.`,
    };
    return;
  }
  const { from, to } = jump;
  session.notice.value = {
    text: `Step ${to} made it likely: before it ${shareOf(known.get(from))} of all runs went wrong, after it ${shareOf(known.get(to))}.`,
    link: { label: `Go to step ${to}`, follow: () => session.goTo(to) },
  };
}

function showProgress(session: Session, { stop }: Work<unknown>, text: string): void {
  session.notice.value = { text, stop };
}

function count(states: number): string {
  return states.toLocaleString('en');
}

function shareOf(odds: OddsAt | undefined): string {
  return odds === undefined ? '' : `${Math.round((100 * odds.wrong) / odds.runs)} %`;
}
