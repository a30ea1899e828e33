import { numbersBelow } from '../checkout/shop.ts';
import { figure } from '../markdown.ts';
import type { Curve } from './report.ts';

const [LEFT, TOP, WIDTH, HEIGHT] = [70, 76, 630, 300];
const [BLUE, ORANGE, GREY, BLACK] = ['#0b62a4', '#a3540a', '#595959', '#111'];
const TITLE = 'Checkouts per second, simulated';
const GRID_LINES_MAX = 7;
const TICK_DISTANCE_MIN = 12;

/** Draws the curve on linear axes, so that a bend shows. The picture has its own background, to suit dark pages too. */
export function chartOf({ oneGroup, sharded }: Curve): string {
  const largest = sharded.at(-1) ?? oneGroup;
  const highest = Math.max(...[oneGroup, ...sharded].map(({ perSecond }) => perSecond));
  const step = roundUp(highest / GRID_LINES_MAX);
  const levels = Math.ceil(highest / step);
  const x = (nodes: number) => Math.round(LEFT + (WIDTH * nodes) / largest.nodes);
  const y = (perSecond: number) => Math.round(TOP + HEIGHT * (1 - perSecond / (levels * step)));
  const grid = numbersBelow(levels + 1).map((level) => {
    const at = y(level * step);
    return `<path d="M${LEFT} ${at}h${WIDTH}" stroke="#ddd"/>${text(LEFT - 8, at, figure(level * step), 'end')}`;
  });
  const ticks = sharded
    .filter(({ nodes }, index) => x(nodes) - x(sharded[index - 1]?.nodes ?? 0) >= TICK_DISTANCE_MIN)
    .map(({ nodes }) => text(x(nodes), y(0) + 14, String(nodes), 'middle'));
  const corners = sharded.map(({ nodes, perSecond }) => `${x(nodes)},${y(perSecond)}`);
  const dots = sharded.map(
    ({ nodes, perSecond }) => `<circle cx="${x(nodes)}" cy="${y(perSecond)}" r="3.5" fill="${BLUE}"/>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" width="740" height="430" viewBox="0 0 740 430" font-family="sans-serif" font-size="13" role="img">
<title>${TITLE}</title>
<rect width="740" height="430" rx="6" fill="#fff"/>
<g font-size="16" font-weight="bold">${text(LEFT, 22, TITLE, 'start', BLACK)}</g>
${text(LEFT, 43, "Coterie's code on one simulated CPU for each node. Not measured on real machines.", 'start')}
${[...grid, ...ticks].join('\n')}
${text(LEFT + WIDTH / 2, y(0) + 36, 'Nodes', 'middle')}
<path d="M${LEFT} ${y(oneGroup.perSecond)}h${WIDTH}" stroke="${ORANGE}" stroke-width="2" stroke-dasharray="6 4"/>
${text(LEFT + WIDTH, y(oneGroup.perSecond) - 12, `One group of ${oneGroup.nodes} nodes`, 'end', ORANGE)}
<polyline points="${corners.join(' ')}" stroke="${BLUE}" stroke-width="2" fill="none"/>
${dots.join('\n')}
${text(LEFT + WIDTH, y(largest.perSecond) - 14, 'A shard and a namespace for each node', 'end', BLUE)}
</svg>
`;
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((digit) => digit * power >= value) ?? 10);
}

function text(x: number, y: number, words: string, anchor: string, colour = GREY): string {
  return `<text x="${x}" y="${y + 4}" text-anchor="${anchor}" fill="${colour}">${words}</text>`;
}
