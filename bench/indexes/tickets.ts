/** The collection of the benchmark `indexes`. */
import { z } from 'zod';

export const PREFIX = 'tickets/';
export const OWNERS = 100;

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
