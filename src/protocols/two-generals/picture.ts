import type { Drawing, DrawingShape } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { errors, lastNumbers } from '../picture-table.ts';
import { General } from './two-generals.ts';

const MESSENGERS_SHOWN = 4;
const WIDTH = 340;
const HEIGHT = 112;
const CAMP_WIDTH = 104;
const ROW_HEIGHT = 26;

/** Draws the two camps, and the latest messengers between them. */
export function picture(world: World): Drawing {
  const generals = world.all(General);
  const [first, second] = [true, false].map((begins) => generals.find(([, each]) => each.begins === begins)?.[1]);
  const arrived = Math.max(first?.latest ?? 0, second?.latest ?? 0);
  const sent = Math.min(arrived + 1, (first ?? second)?.plan.messengers ?? 0);
  const isSplit =
    generals.some(([, each]) => each.attacks === true) && generals.some(([, each]) => each.attacks === false);
  const messengers = lastNumbers(sent, MESSENGERS_SHOWN).flatMap((number, row): DrawingShape[] => {
    const [left, right] = [CAMP_WIDTH + 4, WIDTH - CAMP_WIDTH - 4];
    const [from, to] = number % 2 === 1 ? [left, right] : [right, left];
    const hasArrived = number <= arrived;
    const y = (row + 1) * ROW_HEIGHT;
    const color = hasArrived ? 'blue' : 'quiet';
    const end = hasArrived ? to : from + 0.7 * (to - from);
    return [
      { type: 'line', x1: from, y1: y, x2: end, y2: y, arrow: true, dashed: !hasArrived, color },
      { type: 'text', x: WIDTH / 2, y: y - 9, text: `messenger ${number}`, align: 'middle', size: 11, color },
    ];
  });
  return {
    width: WIDTH,
    height: HEIGHT,
    shapes: [...drawCamp('first', first, 0), ...drawCamp('second', second, WIDTH - CAMP_WIDTH), ...messengers],
    captions: [
      ...errors(isSplit ? ['One general attacks alone.'] : []),
      { text: 'A solid arrow is a messenger who has arrived. A dashed one has left, but has not arrived.' },
    ],
  };
}

function drawCamp(name: string, general: General | undefined, x: number): DrawingShape[] {
  const { attacks = null } = general ?? {};
  const decision = attacks === null ? 'waits for dawn' : attacks ? 'attacks' : 'stays in camp';
  const lines =
    general === undefined
      ? ['down']
      : [`needs ${general.plan.needed[general.begins ? 0 : 1]}, has ${general.came}`, decision];
  const color = attacks === null ? 'quiet' : attacks ? 'green' : 'purple';
  const text = { type: 'text', x: x + CAMP_WIDTH / 2, align: 'middle' } as const;
  return [
    { type: 'rect', x, y: 0, width: CAMP_WIDTH, height: HEIGHT, color, fill: 'light' },
    { ...text, y: 28, text: name, bold: true, size: 14 },
    ...lines.map((line, row): DrawingShape => ({ ...text, y: 56 + 24 * row, text: line })),
  ];
}
