import type { World } from './spec.ts';

/**
 * A protocol module's optional `picture` export, which the studio draws at each step. Like a property, it must be a pure
 * function of the world. It is also called while nodes are down or have not started.
 *
 * `world` has only the running processes. `down` has the processes of the crashed nodes, with the state that they would
 * recover from their disks: `onRecord` has run, and `onStart` has not.
 *
 * @example
 * ```ts
 * export const picture: Picture = (world) => ({
 *   width: 200,
 *   height: 40,
 *   shapes: [{ type: 'text', x: 10, y: 20, text: `${world.all(Server).length} servers are up` }],
 * });
 * ```
 */
export type Picture = (world: World, down?: World) => Drawing;

/** Shapes in painting order. The origin is at the top left, and a unit is one pixel unless the panel is too small. */
export interface Drawing {
  readonly width: number;
  readonly height: number;
  readonly shapes: readonly DrawingShape[];
  /** Sentences that are shown below the shapes. Default: none. */
  readonly captions?: readonly { readonly text: string; readonly color?: DrawingColor }[];
}

/** The studio maps each name to its light or dark theme. `paper` is the background, and `red` is meant for errors. */
export type DrawingColor = 'ink' | 'quiet' | 'paper' | 'blue' | 'green' | 'purple' | 'red';

export type DrawingShape = DrawingRectangle | DrawingCircle | DrawingLine | DrawingText;

export interface DrawingStyle {
  /** Default: `ink`. */
  readonly color?: DrawingColor;
  /** How a rectangle or circle is filled with its colour. Default: `none`. */
  readonly fill?: 'none' | 'light' | 'solid';
  /** Default: false. */
  readonly dashed?: boolean;
}

/** `x` and `y` are the top left corner. */
export interface DrawingRectangle extends DrawingStyle {
  readonly type: 'rect';
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** `x` and `y` are the centre. */
export interface DrawingCircle extends DrawingStyle {
  readonly type: 'circle';
  readonly x: number;
  readonly y: number;
  readonly radius: number;
}

export interface DrawingLine extends Omit<DrawingStyle, 'fill'> {
  readonly type: 'line';
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
  /** Whether the line ends in an arrowhead. Default: false. */
  readonly arrow?: boolean;
}

/** One line of text, centred vertically on `y`. It is never interpreted as markup. */
export interface DrawingText extends Pick<DrawingStyle, 'color'> {
  readonly type: 'text';
  readonly x: number;
  readonly y: number;
  readonly text: string;
  /** Which part of the text is at `x`. Default: `start`. */
  readonly align?: 'start' | 'middle' | 'end';
  /** Default: 12. */
  readonly size?: number;
  /** Default: false. */
  readonly bold?: boolean;
}
