import { inTurn, numbersBelow } from '../checkout/shop.ts';
import { figure } from '../markdown.ts';
import { describeCallers, type Point } from './load.ts';

const [LEFT, TOP, WIDTH, HEIGHT] = [70, 76, 630, 300];
const [GREY, BLACK] = ['#595959', '#111'];
const COLOURS = ['#0b62a4', '#a3540a', '#2b7a3d'];
const TITLE = 'Puts per second';
const GRID_LINES_MAX = 7;
const LEGEND_LINE_HEIGHT = 20;

interface Line {
  readonly label: string;
  readonly colour: string;
  /** The value of `stroke-dasharray`. */
  readonly dashes: string;
  readonly corners: readonly (readonly [nodes: number, perSecond: number])[];
  /** Whether each corner is a measurement, and gets a dot. */
  readonly hasDots: boolean;
}

/**
 * Draws the curves on linear axes, so that a bend shows. The picture has its own background, to suit dark pages too.
 * @param simulated  continues the first of the measured curves
 */
export function chartOf(measured: readonly Point[], simulated: readonly Point[]): string {
  const points = [...measured, ...simulated];
  const sizes = new Set(points.map(({ layout }) => layout.nodes));
  const nodesMax = Math.max(...sizes);
  const highest = Math.max(...points.map(({ perSecond }) => perSecond));
  const step = roundUp(highest / GRID_LINES_MAX);
  const levels = Math.ceil(highest / step);
  const x = (nodes: number) => Math.round(LEFT + (WIDTH * nodes) / nodesMax);
  const y = (perSecond: number) => Math.round(TOP + HEIGHT * (1 - perSecond / (levels * step)));
  const grid = numbersBelow(levels + 1).map((level) => {
    const at = y(level * step);
    return `<path d="M${LEFT} ${at}h${WIDTH}" stroke="#ddd"/>${text(LEFT - 8, at, figure(level * step), 'end')}`;
  });
  const ticks = Array.from(sizes, (nodes) => text(x(nodes), y(0) + 14, String(nodes), 'middle'));
  const lines = linesOf(measured, simulated, nodesMax);
  const shapes = lines.flatMap(({ label, colour, dashes, corners, hasDots }, index) => {
    const stroke = `stroke="${colour}" stroke-width="2" stroke-dasharray="${dashes}" fill="none"`;
    const pixels = corners.map(([nodes, perSecond]) => [x(nodes), y(perSecond)]);
    const legendY = TOP + LEGEND_LINE_HEIGHT * (index + 1);
    return [
      `<polyline points="${pixels.join(' ')}" ${stroke}/>`,
      ...(hasDots ? pixels : []).map(([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3.5" fill="${colour}"/>`),
      `<path d="M${LEFT + 10} ${legendY}h26" ${stroke}/>${text(LEFT + 44, legendY, label, 'start', colour)}`,
    ];
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" width="740" height="430" viewBox="0 0 740 430" font-family="sans-serif" font-size="13" role="img">
<title>${TITLE}</title>
<rect width="740" height="430" rx="6" fill="#fff"/>
<g font-size="16" font-weight="bold">${text(LEFT, 22, TITLE, 'start', BLACK)}</g>
${text(LEFT, 43, 'Real processes on one machine, each slowed to emulate a machine of its own.', 'start')}
${[...grid, ...ticks].join('\n')}
${text(LEFT + WIDTH / 2, y(0) + 36, 'Nodes, with a shard for each', 'middle')}
<rect x="${LEFT}" y="${TOP + LEGEND_LINE_HEIGHT / 2}" width="290" height="${LEGEND_LINE_HEIGHT * lines.length}" fill="#fff"/>
${shapes.join('\n')}
</svg>
`;
}

function linesOf(measured: readonly Point[], simulated: readonly Point[], nodesMax: number): Line[] {
  const cornerOf = ({ layout, perSecond }: Point) => [layout.nodes, perSecond] as const;
  const sharded = measured.filter(({ layout }) => layout.isSharded);
  const lines = Array.from(Map.groupBy(sharded, describeCallers), ([label, points], index): Line => {
    return { label, colour: inTurn(COLOURS, index), dashes: 'none', corners: points.map(cornerOf), hasDots: true };
  });
  const [first] = lines;
  if (first !== undefined && simulated.length > 0) {
    const corners = [...first.corners.slice(-1), ...simulated.map(cornerOf)];
    lines.splice(1, 0, { ...first, label: 'The same, simulated', dashes: '2 4', corners, hasDots: false });
  }
  const oneGroup = measured.filter(({ layout }) => !layout.isSharded).map(({ perSecond }) => perSecond);
  if (oneGroup.length > 0) {
    const corners = [0, nodesMax].map((nodes) => [nodes, Math.max(...oneGroup)] as const);
    lines.push({ label: 'One group of 3 nodes, at its best', colour: GREY, dashes: '6 4', corners, hasDots: false });
  }
  return lines;
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((digit) => digit * power >= value) ?? 10);
}

function text(x: number, y: number, words: string, anchor: string, colour = GREY): string {
  return `<text x="${x}" y="${y + 4}" text-anchor="${anchor}" fill="${colour}">${words}</text>`;
}
