import { escapeHtml } from '../../kernel/html/page.ts';

/**
 * A drawing primitive. Coordinates are in flat arrays, so that thousands of lines are one shape and one canvas stroke.
 */
export type Shape =
  /** `at` holds x1, y1, x2, y2 for each line. */
  | {
      readonly type: 'lines';
      readonly ink: string;
      readonly width: number;
      readonly dash?: readonly number[];
      readonly at: readonly number[];
    }
  /** A polyline. `at` holds x, y for each vertex. */
  | { readonly type: 'curve'; readonly ink: string; readonly width: number; readonly at: readonly number[] }
  /** `at` holds x, y for the three corners of each triangle. */
  | { readonly type: 'triangles'; readonly ink: string; readonly at: readonly number[] }
  /** `at` holds x, y for the centre of each dot. */
  | { readonly type: 'dots'; readonly ink: string; readonly radius: number; readonly at: readonly number[] }
  /** `at` holds x, y, width, height for each rectangle. */
  | { readonly type: 'rectangles'; readonly ink: string; readonly at: readonly number[] }
  | Cells
  | TextShape;

/** A heat map: rows of cells that are each `column` pixels wide. */
export interface Cells {
  readonly type: 'cells';
  /** For each cell in row-major order, its index into `inks` plus one, or 0 if the cell is empty. */
  readonly shades: Uint8Array;
  /** Colours in the form `#rrggbbaa`. */
  readonly inks: readonly string[];
  readonly left: number;
  readonly column: number;
  readonly rows: readonly { readonly top: number; readonly height: number }[];
}

export interface TextShape {
  readonly type: 'text';
  readonly ink: string;
  readonly text: string;
  readonly x: number;
  /** Vertical centre of the text. */
  readonly y: number;
  readonly size: number;
  readonly align: 'left' | 'center' | 'right';
  readonly isBold?: boolean;
  /** Outline colour, which keeps the text readable on top of lines. */
  readonly halo?: string;
}

export const FONT = 'system-ui, sans-serif';

/** Estimates a text's width in pixels. This module runs without a DOM, so it cannot measure fonts. */
export function widthOf(text: string, size: number): number {
  return text.length * size * 0.6;
}

/** Adds an opacity (0 to 1) to a `#rrggbb` colour. */
export function faded(ink: string, opacity: number): string {
  return `${ink}${Math.round(opacity * 255)
    .toString(16)
    .padStart(2, '0')}`;
}

/** Renders shapes as a standalone SVG, for pages without scripts and for golden files that can be viewed. */
export function toSvg(title: string, shapes: readonly Shape[], width: number, height: number): string {
  const size = `viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  const elements = [`<title>${escapeHtml(title)}</title>`, ...shapes.map(elementOf)].join('\n');
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size}>\n${elements}\n</svg>\n`;
}

function elementOf(shape: Shape): string {
  if (shape.type === 'cells') return cellElements(shape).join('\n');
  const { ink } = shape;
  switch (shape.type) {
    case 'lines': {
      const dash = shape.dash === undefined ? '' : ` stroke-dasharray="${shape.dash.join(' ')}"`;
      const lines = inRows(shape.at, 4).map(([x1, y1, x2, y2]) => `M${x1} ${y1}L${x2} ${y2}`);
      return `<path stroke="${ink}" stroke-width="${shape.width}"${dash} d="${lines.join('')}"/>`;
    }
    case 'curve': {
      const points = inRows(shape.at, 2).map((point) => point.join());
      return `<polyline fill="none" stroke="${ink}" stroke-width="${shape.width}" points="${points.join(' ')}"/>`;
    }
    case 'triangles':
      return `<path fill="${ink}" d="${inRows(shape.at, 6)
        .map((corners) => `M${corners.join(' ')}z`)
        .join('')}"/>`;
    case 'dots': {
      const dots = inRows(shape.at, 2).map(([x, y]) => `M${x} ${y}h0`);
      return `<path stroke="${ink}" stroke-width="${2 * shape.radius}" stroke-linecap="round" d="${dots.join('')}"/>`;
    }
    case 'rectangles': {
      const rectangles = inRows(shape.at, 4).map(([x, y, width, height]) => `M${x} ${y}h${width}v${height}h-${width}z`);
      return `<path fill="${ink}" d="${rectangles.join('')}"/>`;
    }
    case 'text': {
      const anchor = { left: 'start', center: 'middle', right: 'end' }[shape.align];
      const weight = shape.isBold ? ' font-weight="600"' : '';
      const halo = shape.halo === undefined ? '' : ` paint-order="stroke" stroke="${shape.halo}" stroke-width="4"`;
      const place = `x="${rounded(shape.x)}" y="${rounded(shape.y + shape.size * 0.35)}"`;
      const font = `font-family="${FONT}" font-size="${shape.size}"${weight} text-anchor="${anchor}"`;
      return `<text ${place} fill="${ink}" ${font}${halo}>${escapeHtml(shape.text)}</text>`;
    }
    default:
      return shape satisfies never;
  }
}

/** Renders a heat map, merging adjacent cells of the same shade into one rectangle. */
function cellElements({ shades, inks, left, column, rows }: Cells): readonly string[] {
  const columns = shades.length / rows.length;
  const shapes = inks.map((ink) => ({ type: 'rectangles', ink, at: [] as number[] }) as const);
  for (const [index, { top, height }] of rows.entries()) {
    const last = (index + 1) * columns;
    for (let begin = index * columns, end = begin; begin < last; begin = end) {
      while (end < last && shades[end] === shades[begin]) end += 1;
      const place = [left + (begin % columns) * column, top, (end - begin) * column, height];
      shapes[(shades[begin] ?? 0) - 1]?.at.push(...place);
    }
  }
  return shapes.filter(({ at }) => at.length > 0).map(elementOf);
}

function inRows(numbers: readonly number[], length: number): readonly (readonly number[])[] {
  return Array.from({ length: numbers.length / length }, (_, row) => {
    return numbers.slice(row * length, (row + 1) * length).map(rounded);
  });
}

function rounded(value: number): number {
  return Math.round(value * 10) / 10;
}
