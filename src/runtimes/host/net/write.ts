import type { Writable } from 'node:stream';
import { unpooled } from '../../../kernel/data/unpooled.ts';

/** Writes consecutive parts at once. Behind a backlog they may wait for long, so they leave their pool buffers. */
export function writeParts(socket: Writable, parts: readonly Uint8Array[]): void {
  const hasBacklog = socket.writableLength > 0;
  if (parts.length > 1) socket.cork();
  for (const part of parts) socket.write(hasBacklog && part.length < COPIED_BYTES_MAX ? unpooled(part) : part);
  if (parts.length > 1) socket.uncork();
}

/** A full HTTP/2 frame. Such parts are mostly consecutive pieces of one large message, which copying would double. */
const COPIED_BYTES_MAX = 16 * 1024;
