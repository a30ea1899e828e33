import type { Shape } from './shapes.ts';

type Batch = Exclude<Shape, { readonly type: 'text' | 'curve' | 'cells' }>;
type Style<S> = S extends Batch ? Omit<S, 'at'> : never;

/** Gathers all that looks alike into one shape. Shapes come in the order in which they were first asked for. */
export class Batches {
  readonly #rows = new Map<string, { readonly style: Style<Batch>; readonly at: number[] }>();

  /** Returns where to add the coordinates of all that looks like this. */
  like(style: Style<Batch>): number[] {
    const name = Object.values(style).join(' ');
    let row = this.#rows.get(name);
    if (row === undefined) {
      row = { style, at: [] };
      this.#rows.set(name, row);
    }
    return row.at;
  }

  shapes(): readonly Shape[] {
    return [...this.#rows.values()].flatMap(({ style, at }) => (at.length === 0 ? [] : [{ ...style, at }]));
  }
}
