import { grouped } from '../../src/exports/check.ts';
import type { Point } from './simulated.ts';

const [LEFT, TOP, WIDTH, HEIGHT] = [70, 50, 500, 340];
const COLOURS = ['#0b62a4', '#12805c', '#b3600b', '#9c2f6f'];
const GREY = '#666';

/** Draws a curve for each share on linear axes, so that a bend shows, and the store of one group as a level. */
export function chartOf(curves: readonly (readonly Point[])[], oneGroup: Point): string {
  const points = [...curves.flat(), oneGroup];
  const nodes = [...new Set(curves.flat().map((point) => point.nodes))];
  const most = Math.max(...points.map(({ perSecond }) => perSecond));
  const step = [1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 2e5].find((each) => most / each <= 8) ?? 1e6;
  const levels = Math.ceil(most / step);
  const x = (count: number) => Math.round(LEFT + (WIDTH * count) / Math.max(...nodes));
  const y = (perSecond: number) => Math.round(TOP + HEIGHT * (1 - perSecond / (levels * step)));
  const grid = Array.from({ length: levels + 1 }, (_, level) => {
    const at = y(level * step);
    return `<path d="M${LEFT} ${at}h${WIDTH}" stroke="#ddd"/>${text(LEFT - 8, at, grouped(level * step), 'end')}`;
  });
  const ticks = nodes.filter((count, at) => at === 0 || x(count) - x(nodes[at - 1] ?? 0) > 14);
  const lines = curves.map((curve, at) => {
    const colour = COLOURS[at % COLOURS.length];
    const places = curve.map((point) => `${x(point.nodes)} ${y(point.perSecond)}`);
    const { across, perSecond } = curve.at(-1) ?? oneGroup;
    return `<g stroke="${colour}" fill="none" stroke-linecap="round"><path d="M${places.join('L')}" stroke-width="2"/>
<path d="M${places.join('h0M')}h0" stroke-width="6"/></g>${text(LEFT + WIDTH + 10, y(perSecond), `${across}% over two groups`, 'start', colour)}`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 740 440" font-family="sans-serif" font-size="13"><title>Writes a second against the number of nodes</title>
<rect width="740" height="440" fill="#fff"/>
${text(LEFT, 22, 'Writes a second, simulated with one processor a node', 'start', '#000')}
${[...grid, ...ticks.map((count) => text(x(count), y(0) + 14, `${count}`, 'middle')), ...lines].join('\n')}
${text(LEFT + WIDTH / 2, y(0) + 34, 'nodes', 'middle')}
<path d="M${LEFT} ${y(oneGroup.perSecond)}h${WIDTH}" stroke="${GREY}" stroke-dasharray="4"/>
${text(LEFT + WIDTH + 10, y(oneGroup.perSecond) + 4, `one group of ${oneGroup.nodes} nodes`, 'start')}
</svg>
`;
}

function text(x: number, y: number, words: string, anchor: string, colour = GREY): string {
  return `<text x="${x}" y="${y + 4}" text-anchor="${anchor}" fill="${colour}">${words}</text>`;
}
