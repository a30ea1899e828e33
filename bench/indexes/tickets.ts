/** The collection of the benchmarks `indexes` and `tenants`. */
import { z } from 'zod';

export const PREFIX = 'tickets/';
export const OWNERS = 100;
const LINES_PER_CHUNK = 1_000;

interface TicketFields {
  readonly code: string;
  readonly owner: number;
  readonly createdAt: number;
  readonly subject: string;
}

export const Ticket: z.ZodType<TicketFields, TicketFields> = z.object({
  code: z.string(),
  owner: z.number(),
  createdAt: z.number(),
  subject: z.string(),
});
export const indexes = {
  code: { fields: ['code'], unique: true },
  owner: { fields: ['owner', 'createdAt'] },
} as const;

export function keyOf(number: number): string {
  return String(number).padStart(9, '0');
}

export function ticket(number: number): TicketFields {
  return { code: `T-${number}`, owner: number % OWNERS, createdAt: number, subject: 'x'.repeat(100) };
}

/** Yields a file for `coterie collection import`. */
export function* chunksOfLines(size: number): Generator<string> {
  for (let first = 0; first < size; first += LINES_PER_CHUNK) {
    const numbers = Array.from({ length: Math.min(LINES_PER_CHUNK, size - first) }, (_, at) => first + at);
    yield numbers.map((number) => `${JSON.stringify({ key: keyOf(number), value: ticket(number) })}\n`).join('');
  }
}
