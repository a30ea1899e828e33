import type { Drawing, DrawingStyle } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { downRow, errors, lastNumbers, type TableCell, type TableRow, table, upOrDown } from '../picture-table.ts';
import { Coordinator, Participant } from './two-phase-commit.ts';

const TRANSACTIONS_SHOWN = 2;

type Log = Coordinator['log'];

const STYLES: Readonly<Record<NonNullable<ReturnType<Log['get']>>, DrawingStyle>> = {
  begun: { color: 'quiet', dashed: true },
  prepared: { color: 'blue', fill: 'light' },
  committed: { color: 'green', fill: 'solid' },
  aborted: { color: 'purple', fill: 'solid' },
};

/** Draws each node's state of the latest transactions, beside the yes votes that the coordinator counts. */
export function picture(world: World, down?: World): Drawing {
  const [coordinatorName = 'coordinator', coordinator, isCoordinatorUp] = upOrDown(Coordinator, world, down)[0] ?? [];
  const participants = new Map(world.all(Participant));
  const crashed = new Map(down?.all(Participant));
  const logs = [coordinator, ...participants.values(), ...crashed.values()].flatMap((node) => node?.log ?? []);
  const numbers = lastNumbers(Math.max(1, ...logs.flatMap((log) => [...log.keys()])), TRANSACTIONS_SHOWN);
  const cellsOf = (log: Log): (TableCell | null)[] =>
    numbers.map((number) => {
      const state = log.get(number);
      return state === undefined ? null : { text: state, ...STYLES[state] };
    });
  const current = coordinator?.log.size ?? 0;
  const problems: string[] = [];
  const rows = (coordinator?.participants ?? [...participants.keys()]).map((name): TableRow => {
    const participant = participants.get(name);
    const isYesCounted = coordinator?.votes.has(name) === true && coordinator.log.get(current) !== 'aborted';
    const state = participant?.log.get(current);
    const isBroken = isYesCounted && participant !== undefined && (state === undefined || state === 'aborted');
    if (isBroken)
      problems.push(
        `The coordinator counts a yes from ${name}, but ${name} ${state === undefined ? 'has no record of it' : 'has aborted'}.`,
      );
    const vote: TableCell | null = isYesCounted
      ? { text: 'yes', color: isBroken ? 'red' : 'blue', fill: isBroken ? 'solid' : 'none' }
      : null;
    if (participant !== undefined)
      return { name, note: participant.inDoubt === null ? '' : 'in doubt', cells: [...cellsOf(participant.log), vote] };
    const row = downRow(name, cellsOf(crashed.get(name)?.log ?? new Map()));
    return { ...row, cells: [...row.cells, vote] };
  });
  const logged = cellsOf(coordinator?.log ?? new Map());
  const first = isCoordinatorUp ? { name: coordinatorName, note: '', cells: logged } : downRow(coordinatorName, logged);
  return table(
    'transaction',
    [...numbers.map(String), 'vote'],
    [first, ...rows],
    [
      ...errors(problems),
      {
        text: 'All nodes must reach the same outcome. The last column has the yes votes that the coordinator has received.',
      },
    ],
  );
}
