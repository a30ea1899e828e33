import { Slab } from '../../../kernel/data/unpooled.ts';
import { WRAP_BYTES } from '../../api/codec.ts';

const slab = new Slab();

/**
 * Allocates a buffer for `Call.onMessage`. It avoids Node's large shared pool, which a long-waiting request, such as
 * for a lock, would keep alive.
 */
export function allocateMessage(length: number): Uint8Array {
  return (slab.allocate(WRAP_BYTES + length) ?? Buffer.allocUnsafeSlow(WRAP_BYTES + length)).subarray(WRAP_BYTES);
}
