import type { Drawing, DrawingColor } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { colorOf, downRow, errors, type TableCell, type TableRow, table, upOrDown } from '../picture-table.ts';
import { Acceptor, Proposer, type Vote } from './paxos.ts';

const BALLOTS_SHOWN = 5;

/** Draws each acceptor's latest promise and vote, and each proposer's progress, in the column of their ballot. */
export function picture(world: World, down?: World): Drawing {
  const acceptors = new Map([...world.all(Acceptor), ...(down?.all(Acceptor) ?? [])]);
  const proposers = upOrDown(Proposer, world, down);
  const names = [...new Set([...acceptors.keys(), ...proposers.flatMap(([, each]) => each.acceptors)])].sort();
  const used = [
    ...[...acceptors.values()].flatMap(({ promised, vote }) => [promised, vote?.ballot ?? 0]),
    ...proposers.map(([, { ballot }]) => ballot),
  ];
  const ballots = [...new Set(used)]
    .filter((ballot) => ballot > 0)
    .sort((a, b) => a - b)
    .slice(-BALLOTS_SHOWN);
  const inputs = proposers.map(([, { input }]) => input).sort();
  const colorOfValue = (value: string): DrawingColor => colorOf(inputs.indexOf(value));
  const acceptorRows = names.map((name): TableRow => {
    const acceptor = acceptors.get(name);
    if (acceptor === undefined) return downRow(name);
    const { promised, vote } = acceptor;
    const cells = ballots.map((ballot): TableCell | null => {
      if (vote?.ballot === ballot) return { text: vote.value, color: colorOfValue(vote.value), fill: 'light' };
      return promised === ballot ? { text: 'promised', color: 'quiet', dashed: true } : null;
    });
    return world.process(name) === undefined ? downRow(name, cells) : { name, note: 'acceptor', cells };
  });
  const problems: string[] = [];
  const proposerRows = proposers.map(([name, proposer, isUp]): TableRow => {
    const inBallot = (cell: TableCell): TableRow['cells'] =>
      ballots.map((ballot) => (ballot === proposer.ballot ? cell : null));
    if (!isUp) return downRow(name, inBallot({ text: 'started', color: 'quiet' }));
    const { promises, value, chosen } = proposer;
    const isProposing = promises.size > proposer.acceptors.length / 2;
    const reported = latestVote([...promises.values()]);
    const isWrong = isProposing && reported !== null && reported.value !== value;
    if (isWrong)
      problems.push(
        `${name} was told of a vote for "${reported.value}" in ballot ${reported.ballot}, but proposes "${value}".`,
      );
    const cell: TableCell = isProposing
      ? { text: value, color: isWrong ? 'red' : colorOfValue(value), fill: chosen === null ? 'none' : 'solid' }
      : { text: 'prepare', color: 'quiet', dashed: true };
    return { name, note: 'proposer', cells: inBallot(cell) };
  });
  return table(
    'ballot',
    ballots.map(String),
    [...acceptorRows, ...proposerRows],
    [
      ...errors(problems),
      {
        text: "Acceptors show their latest vote and promise. A proposer's value is solid once it is chosen.",
      },
    ],
  );
}

function latestVote(votes: readonly (Vote | null)[]): Vote | null {
  return votes.filter((vote) => vote !== null).sort((a, b) => b.ballot - a.ballot)[0] ?? null;
}
