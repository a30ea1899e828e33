import type { Writable } from 'node:stream';
import { unpooled } from '../../../kernel/data/unpooled.ts';

/**
 * Writes several buffers in one socket write. If the socket has a backlog, small buffers are copied, so that they do
 * not pin a pooled buffer while they wait.
 */
export function writeParts(socket: Writable, parts: readonly Uint8Array[]): void {
  const hasBacklog = socket.writableLength > 0;
  if (parts.length > 1) socket.cork();
  for (const part of parts) socket.write(hasBacklog && part.length < COPIED_BYTES_MAX ? unpooled(part) : part);
  if (parts.length > 1) socket.uncork();
}

/**
 * Buffers of this size (a full HTTP/2 frame) or more are not copied. They are mostly pieces of one large message, whose
 * memory a copy would double.
 */
const COPIED_BYTES_MAX = 16 * 1024;
