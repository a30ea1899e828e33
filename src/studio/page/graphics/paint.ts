import { type Cells, FONT, type Shape } from '../../diagram/shapes.ts';

type Canvas = CanvasRenderingContext2D | OffscreenCanvasRenderingContext2D;

/** Paints shapes on a canvas, in order. */
export function paint(canvas: Canvas, shapes: readonly Shape[]): void {
  canvas.textBaseline = 'middle';
  canvas.lineJoin = 'round';
  for (const shape of shapes) paintShape(canvas, shape);
}

function paintShape(canvas: Canvas, shape: Shape): void {
  if (shape.type === 'cells') {
    paintCells(canvas, shape);
    return;
  }
  canvas.fillStyle = shape.ink;
  canvas.strokeStyle = shape.ink;
  if (shape.type === 'text') {
    canvas.font = `${shape.isBold ? 600 : 400} ${shape.size}px ${FONT}`;
    canvas.textAlign = shape.align;
    if (shape.halo !== undefined) {
      canvas.strokeStyle = shape.halo;
      canvas.lineWidth = 4;
      canvas.strokeText(shape.text, shape.x, shape.y);
    }
    canvas.fillText(shape.text, shape.x, shape.y);
    return;
  }
  const { at } = shape;
  const value = (index: number): number => at[index] ?? 0;
  if (shape.type === 'rectangles') {
    for (let index = 0; index < at.length; index += 4) {
      canvas.fillRect(value(index), value(index + 1), value(index + 2), value(index + 3));
    }
    return;
  }
  if (shape.type === 'dots') {
    // Filling circles one by one is about three times as fast in browsers as filling one path with all of them.
    for (let index = 0; index < at.length; index += 2) {
      canvas.beginPath();
      canvas.arc(value(index), value(index + 1), shape.radius, 0, 2 * Math.PI);
      canvas.fill();
    }
    return;
  }
  canvas.beginPath();
  switch (shape.type) {
    case 'lines':
      for (let index = 0; index < at.length; index += 4) {
        canvas.moveTo(value(index), value(index + 1));
        canvas.lineTo(value(index + 2), value(index + 3));
      }
      break;
    case 'curve':
      for (let index = 0; index < at.length; index += 2) canvas.lineTo(value(index), value(index + 1));
      break;
    case 'triangles':
      for (let index = 0; index < at.length; index += 6) {
        canvas.moveTo(value(index), value(index + 1));
        canvas.lineTo(value(index + 2), value(index + 3));
        canvas.lineTo(value(index + 4), value(index + 5));
      }
      break;
    default:
      shape satisfies never;
  }
  if (shape.type === 'triangles') {
    canvas.fill();
    return;
  }
  canvas.lineWidth = shape.width;
  canvas.setLineDash(shape.type === 'lines' ? [...(shape.dash ?? [])] : []);
  canvas.stroke();
  canvas.setLineDash([]);
}

/**
 * Paints a heat map by stretching an image with one pixel per cell, which is faster than filling thousands of
 * rectangles.
 */
function paintCells(canvas: Canvas, { shades, inks, left, column, rows }: Cells): void {
  const columns = shades.length / rows.length;
  const bytes = new DataView(new ArrayBuffer(4 * (inks.length + 1)));
  for (const [index, ink] of inks.entries()) bytes.setUint32(4 * (index + 1), Number.parseInt(ink.slice(1), 16));
  const colours = new Uint32Array(bytes.buffer);
  const image = new ImageData(columns, rows.length);
  const points = new Uint32Array(image.data.buffer);
  for (let at = 0; at < points.length; at += 1) points[at] = colours[shades[at] ?? 0] ?? 0;
  const picture = new OffscreenCanvas(columns, rows.length);
  picture.getContext('2d')?.putImageData(image, 0, 0);
  canvas.imageSmoothingEnabled = false;
  for (const [row, { top, height }] of rows.entries()) {
    canvas.drawImage(picture, 0, row, columns, 1, left, top, columns * column, height);
  }
}
