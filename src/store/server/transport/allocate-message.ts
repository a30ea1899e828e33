import { Slab } from '../../../kernel/data/unpooled.ts';
import { WRAP_BYTES } from '../../api/codec.ts';

const slab = new Slab();

/** Allocates a message for `Call.onMessage`. A request may wait for long, as for a lock, so it avoids Node's large pool. */
export function allocateMessage(length: number): Uint8Array {
  return (slab.allocate(WRAP_BYTES + length) ?? Buffer.allocUnsafeSlow(WRAP_BYTES + length)).subarray(WRAP_BYTES);
}
