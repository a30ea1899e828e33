import type { World } from '../../kernel/spec.ts';
import { Client } from './cap.ts';

/** Consistency: a read returns the last acknowledged write or a later one. */
export function fresh(world: World): string | null {
  const client = world.all(Client)[0]?.[1];
  if (client === undefined || client.read === null || client.read >= client.written) return null;
  return `${client.written} was written, and then ${client.read} is read`;
}
