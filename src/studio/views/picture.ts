import { print } from '../../kernel/data/print.ts';
import { guarded } from '../../kernel/determinism/guard.ts';
import type { Drawing, DrawingColor, DrawingShape, Picture } from '../../kernel/picture.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { TracedWorld } from '../../lab/scenarios/traced-world.ts';
import { SUBJECT } from '../../protocols/entry.ts';
import { storePicture } from '../../store/verification/scenarios/picture.ts';
import { STORE } from '../../store/verification/scenarios/system.ts';
import type { Loader } from '../loader.ts';
import type { Branch } from '../runs/run.ts';
import { downWorld } from './durable-state.ts';

/** Returns the `picture` export of a run's protocol, not yet validated. A catalogue variant inherits its entry's. */
export async function loadPicture(subject: string, loader: Loader): Promise<unknown> {
  if (subject === STORE) return storePicture;
  const [, entry] = SUBJECT.exec(subject) ?? [];
  const { picture } = await loader.module(subject);
  return picture ?? (entry === undefined ? undefined : (await loader.module(entry))['picture']);
}

/** Calls a protocol's picture after the first `at` steps, and returns its drawing, or else the reason why there is none. */
export function drawPicture(picture: unknown, branch: Pick<Branch, 'trace' | 'sceneAt'>, at: number): Drawing | string {
  try {
    if (typeof picture !== 'function')
      throw new Error(`'picture' must be a function of the world (got ${print(picture)})`);
    const scene = branch.sceneAt(at);
    const [world, down] = [new TracedWorld(scene.replay), downWorld(branch, at, scene)];
    // `down` has the storages of the running nodes too.
    return checkedDrawing(guarded(() => down.during(() => (picture as Picture)(world, down))));
  } catch (error) {
    return errorMessage(error);
  }
}

/** Removes what a drawing says about errors, which could give away the answer to a lesson's question. */
export function withoutErrors(drawing: Drawing): Drawing {
  return {
    ...drawing,
    shapes: drawing.shapes.map((shape) => (shape.color === 'red' ? { ...shape, color: 'blue' } : shape)),
    captions: (drawing.captions ?? []).filter(({ color }) => color !== 'red'),
  };
}

const SHAPES_MAX = 5_000;
const COLORS: readonly DrawingColor[] = ['ink', 'quiet', 'paper', 'blue', 'green', 'purple', 'red'];

type Rule = readonly [expected: string, accepts: (value: unknown) => boolean];
type Rules = Readonly<Record<string, Rule>>;

const NUMBER: Rule = ['a finite number', Number.isFinite];
const LENGTH: Rule = ['a number of at least 0', (value) => Number.isFinite(value) && Number(value) >= 0];
const TEXT: Rule = ['a string', (value) => typeof value === 'string'];
const LIST: Rule = [
  `an array of at most ${SHAPES_MAX} elements`,
  (value) => Array.isArray(value) && value.length <= SHAPES_MAX,
];
const optional = ([expected, accepts]: Rule): Rule => [expected, (value) => value === undefined || accepts(value)];
const oneOf = (values: readonly unknown[]): Rule => [`one of ${values.join(', ')}`, (value) => values.includes(value)];
const FLAG = optional(oneOf([true, false]));
const color = optional(oneOf(COLORS));
const STYLE: Rules = { color, fill: optional(oneOf(['none', 'light', 'solid'])), dashed: FLAG };

const SHAPES: Readonly<Record<DrawingShape['type'], Rules>> = {
  rect: { x: NUMBER, y: NUMBER, width: LENGTH, height: LENGTH, ...STYLE },
  circle: { x: NUMBER, y: NUMBER, radius: LENGTH, ...STYLE },
  line: { x1: NUMBER, y1: NUMBER, x2: NUMBER, y2: NUMBER, color, dashed: FLAG, arrow: FLAG },
  text: {
    x: NUMBER,
    y: NUMBER,
    text: TEXT,
    color,
    align: optional(oneOf(['start', 'middle', 'end'])),
    size: optional(LENGTH),
    bold: FLAG,
  },
};

/** A user's module may not have been type-checked. */
function checkedDrawing(drawing: Drawing): Drawing {
  checkFields('drawing', drawing, { width: LENGTH, height: LENGTH, shapes: LIST, captions: optional(LIST) });
  for (const [index, shape] of drawing.shapes.entries()) {
    checkFields(`shapes[${index}]`, shape, { type: oneOf(Object.keys(SHAPES)) });
    checkFields(`shapes[${index}]`, shape, SHAPES[shape.type]);
  }
  for (const [index, caption] of (drawing.captions ?? []).entries())
    checkFields(`captions[${index}]`, caption, { text: TEXT, color });
  return drawing;
}

function checkFields(name: string, value: unknown, rules: Rules): void {
  if (typeof value !== 'object' || value === null) throw new Error(`${name} must be an object (got ${print(value)})`);
  for (const [field, [expected, accepts]] of Object.entries(rules)) {
    const given: unknown = Reflect.get(value, field);
    if (!accepts(given)) throw new Error(`${name}.${field} must be ${expected} (got ${print(given).slice(0, 80)})`);
  }
}
