import type { Drawing, DrawingShape } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { errors } from '../picture-table.ts';
import { Node } from './chord.ts';
import { clockwiseFrom } from './identifiers.ts';

const WIDTH = 340;
const HEIGHT = 230;
const RADIUS = 84;
const NODE_RADIUS = 11;
/** For the angle between two of the 64 identifiers. Protocols avoid `Math.sin`, whose results differ between engines. */
const STEP_SINE = 0.0980171403295606;
const STEP_COSINE = 0.9951847266721969;

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Draws the ring of identifiers, with each node's keys and an arrow to its successor. */
export function picture(world: World): Drawing {
  const nodes = world.all(Node).map(([, node]) => node);
  const members = nodes.filter(({ isMember }) => isMember).map(({ own }) => own);
  const shapes: DrawingShape[] = [
    { type: 'circle', x: WIDTH / 2, y: HEIGHT / 2, radius: RADIUS, color: 'quiet', dashed: true },
  ];
  const problems: string[] = [];
  for (const { own, successors, store } of nodes) {
    const [successor] = successors;
    const [next] = clockwiseFrom(own.place + 1, members);
    const isStale = successor !== undefined && next !== undefined && successor.at !== next.at;
    const color = isStale ? 'red' : successor === undefined ? 'quiet' : 'blue';
    if (isStale)
      problems.push(`${own.at} points to ${successor.at === own.at ? 'itself' : successor.at} instead of ${next.at}`);
    const centre = pointAt(own.place, RADIUS);
    if (successor !== undefined && successor.at !== own.at)
      shapes.push({
        type: 'line',
        ...between(centre, pointAt(successor.place, RADIUS)),
        arrow: true,
        color,
        dashed: isStale,
      });
    const label = pointAt(own.place, RADIUS + NODE_RADIUS + 9);
    const keys = store.size === 0 ? '' : ` {${[...store.keys()].join(', ')}}`;
    const align = Math.abs(label.x - WIDTH / 2) < 15 ? 'middle' : label.x > WIDTH / 2 ? 'start' : 'end';
    shapes.push(
      { type: 'circle', ...centre, radius: NODE_RADIUS, color, fill: 'light', dashed: successor === undefined },
      { type: 'text', ...centre, text: own.at, align: 'middle', bold: true },
      { type: 'text', ...label, text: `${own.place}${keys}`, align, color: 'quiet', size: 11 },
    );
  }
  const captions = [
    ...errors(problems.length === 0 ? [] : [`Not stabilized: ${problems.join('; ')}.`]),
    {
      text: 'Each node is at its identifier, with its {keys}, and points to its successor. A dashed node has not joined yet.',
    },
  ];
  return { width: WIDTH, height: HEIGHT, shapes, captions };
}

/** Identifier 0 is at the top, and identifiers increase clockwise. */
function pointAt(identifier: number, radius: number): Point {
  let [x, y] = [0, -radius];
  for (let turned = 0; turned < identifier; turned += 1)
    [x, y] = [x * STEP_COSINE - y * STEP_SINE, x * STEP_SINE + y * STEP_COSINE];
  return { x: WIDTH / 2 + x, y: HEIGHT / 2 + y };
}

/** Returns the ends of a line from the edge of one node to the edge of another. */
function between(from: Point, to: Point): Record<'x1' | 'y1' | 'x2' | 'y2', number> {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const share = (NODE_RADIUS + 1) / Math.sqrt(dx * dx + dy * dy);
  return { x1: from.x + dx * share, y1: from.y + dy * share, x2: to.x - dx * share, y2: to.y - dy * share };
}
