import type { Member } from '../api.ts';
import type { Site } from '../http.ts';
import { probe } from './probes.ts';

/** Anybody who reaches the port may read this. */
export function publicSite(member: Member | null): Site {
  return ({ url }) => probe(member, url);
}
