import { BATCH_HEAD_BYTES, nextBatchMagic } from './format.ts';

/**
 * Erases the end mark after a segment's last batch, as a power failure may. Returns the offset at which that
 * batch ends.
 */
export function eraseMark(segment: Buffer): number {
  let mark = -1;
  for (let at = nextBatchMagic(segment, 0); at !== -1; at = nextBatchMagic(segment, at + 1)) mark = at;
  segment.fill(0, mark, mark + BATCH_HEAD_BYTES);
  return mark;
}
