/**
 * Two versions of one schema, in Zod, Valibot and ArkType. Version 2 renames `name` to `fullName`, adds fields with and
 * without defaults, and adds the status `refunded`, for which version 1 has a fallback. Both compute `plain` from `sealed`.
 */
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';

export const OLD_STATUSES = ['due', 'paid'];
export const STATUSES = [...OLD_STATUSES, 'refunded'];

export const seal = (text) => Buffer.from(text).toString('hex');
const opened = (value) => ({ ...value, plain: Buffer.from(value.sealed, 'hex').toString() });
const renamed = ({ name, fullName = name, ...rest }) => ({ ...rest, ...(fullName !== undefined && { fullName }) });
/** The first of the three deploys of a rename: it reads both names, and writes the old one. */
const unrenamed = ({ fullName, name = fullName, ...rest }) => ({ ...rest, ...(name !== undefined && { name }) });

function inZod() {
  const common = { sealed: z.string(), visits: z.number() };
  const line = { sku: z.string(), count: z.number() };
  const oldStatus = z.enum(OLD_STATUSES).catch('due');
  const older = z.object({
    ...common,
    name: z.string(),
    status: oldStatus,
    history: z.array(z.enum(OLD_STATUSES)).catch([]),
    address: z.object({ city: z.string() }),
    lines: z.array(z.object({ ...line, status: oldStatus })),
  });
  const newer = z.object({
    ...common,
    fullName: z.string(),
    status: z.enum(STATUSES),
    history: z.array(z.enum(STATUSES)),
    plan: z.string().default('free'),
    note: z.string().optional(),
    address: z.object({ city: z.string(), zip: z.string().optional() }),
    lines: z.array(z.object({ ...line, status: z.enum(STATUSES), isGift: z.boolean().default(false) })),
  });
  return [z.preprocess(unrenamed, older).transform(opened), z.preprocess(renamed, newer).transform(opened)];
}

function inValibot() {
  const common = { sealed: v.string(), visits: v.number() };
  const line = { sku: v.string(), count: v.number() };
  const oldStatus = v.fallback(v.picklist(OLD_STATUSES), 'due');
  const names = { name: v.optional(v.string()), fullName: v.optional(v.string()) };
  const older = v.object({
    ...common,
    ...names,
    status: oldStatus,
    history: v.fallback(v.array(v.picklist(OLD_STATUSES)), []),
    address: v.object({ city: v.string() }),
    lines: v.array(v.object({ ...line, status: oldStatus })),
  });
  const newer = v.object({
    ...common,
    ...names,
    status: v.picklist(STATUSES),
    history: v.array(v.picklist(STATUSES)),
    plan: v.optional(v.string(), 'free'),
    note: v.optional(v.string()),
    address: v.object({ city: v.string(), zip: v.optional(v.string()) }),
    lines: v.array(v.object({ ...line, status: v.picklist(STATUSES), isGift: v.optional(v.boolean(), false) })),
  });
  return [
    v.pipe(older, v.transform(unrenamed), v.transform(opened)),
    v.pipe(newer, v.transform(renamed), v.transform(opened)),
  ];
}

function inArkType() {
  const common = { '+': 'delete', sealed: 'string', visits: 'number', 'name?': 'string', 'fullName?': 'string' };
  const line = { '+': 'delete', sku: 'string', count: 'number' };
  const isOld = (status) => OLD_STATUSES.includes(status);
  const oldStatus = type('unknown').pipe((status) => (isOld(status) ? status : 'due'));
  const status = type.enumerated(...STATUSES);
  const older = type({
    ...common,
    status: oldStatus,
    history: type('unknown[]').pipe((all) => (all.every(isOld) ? all : [])),
    address: { '+': 'delete', city: 'string' },
    lines: type({ ...line, status: oldStatus }).array(),
  });
  const newer = type({
    ...common,
    status,
    history: status.array(),
    plan: "string = 'free'",
    'note?': 'string',
    address: { '+': 'delete', city: 'string', 'zip?': 'string' },
    lines: type({ ...line, status, isGift: 'boolean = false' }).array(),
  });
  return [older.pipe(unrenamed, opened), newer.pipe(renamed, opened)];
}

export const SCHEMA_VERSIONS = { Zod: inZod, Valibot: inValibot, ArkType: inArkType };
