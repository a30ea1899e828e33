/** What the audit log covers, and what it may show of a request. */
import { isBytes } from '../../../kernel/realms.ts';
import { withoutIndexedValues } from '../../api/index-keys.ts';
import { accessRule } from './auth/rules.ts';

export type AuditLevel = 'off' | 'admin' | 'writes';

const WRITES = /\/(Put|DeleteRange|Txn|[Ii]ncrement|LeaseGrant|LeaseRevoke|Lock|Unlock|Campaign|Proclaim|Resign)$/;

/**
 * Whether calls of a method are audited. The `admin` level covers logins, alarms, and methods that need the root role,
 * except for those that clients poll.
 */
export function isAudited(path: string, level: AuditLevel): boolean {
  if (level === 'off' || path === '/coterie.Shards/Show' || path === '/coterie.Purge/Poll') return false;
  if (WRITES.test(path)) return level === 'writes';
  return /\/(Authenticate|Alarm)$/.test(path) || ['root', 'confirmedRoot'].includes(accessRule(path));
}

/**
 * The fields that may be logged. An allowlist ensures that no value, password or token is logged, even for message
 * types added later.
 */
const FIELDS = new Set([
  ...['type', 'key', 'end', 'lease', 'success', 'failure', 'succeeded', 'deleted', 'revision', 'id', 'ttlSeconds'],
  ...['name', 'user', 'role', 'permission', 'leader', 'member', 'target', 'action', 'alarm', 'json'],
]);
const TEXT_LENGTH_MAX = 128;
/** Limit on the items of all lists in one message. Both branches of a transaction fit, by default. */
const ITEMS_MAX = 256;
const URL_CREDENTIALS = /^(\w+:\/\/)?.*@/s;

/** Copies the parts of a decoded message that may be logged. The copy has a bounded size, and no empty fields. */
export function redact(value: unknown, budget: { items: number } = { items: ITEMS_MAX }): unknown {
  if (typeof value === 'string' || isBytes(value)) return escapeText(value) || undefined;
  if (typeof value === 'bigint') return value === 0n ? undefined : BigInt.asUintN(64, value).toString(16);
  if (typeof value !== 'object' || value === null) return value ?? undefined;
  if (Array.isArray(value)) {
    const shown = value.slice(0, budget.items);
    budget.items -= shown.length;
    const items = shown.map((item) => redact(item, budget));
    return shown.length < value.length ? [...items, `${value.length - shown.length} more`] : items;
  }
  const fields = Object.entries(value).filter(([name]) => FIELDS.has(name));
  if ('peerUrls' in value && Array.isArray(value.peerUrls))
    fields.push(['peerUrls', value.peerUrls.map((url) => url.replace(URL_CREDENTIALS, '$1'))]);
  return Object.fromEntries(fields.map(([name, field]) => [name, redact(field, budget)]));
}

/** Percent-encodes `%` and all bytes but printable ASCII, cuts off indexed values, and truncates the result. */
export function escapeText(text: string | Uint8Array): string {
  const escaped = Buffer.from(text.slice(0, TEXT_LENGTH_MAX + 1))
    .toString('latin1')
    .replace(/[^ -~]|%/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return withoutIndexedValues(escaped.length > TEXT_LENGTH_MAX ? `${escaped.slice(0, TEXT_LENGTH_MAX)}…` : escaped);
}
