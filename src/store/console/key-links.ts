/** Encodes keys in URLs. A key that is too long for a URL is encoded as its beginning and a digest. */
import { hash } from 'node:crypto';
import { type Html, html } from '../../kernel/html/template.ts';
import { toByteString } from '../api/byte-string.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { leaseDigits } from '../machine/lease/leases.ts';
import { type PageContext, requiredParameter } from './context.ts';
import { link, type Parameters, url } from './html.ts';
import { scanKeys } from './key-scan.ts';
import { escapeBytes, inline, unescapeBytes } from './text.ts';

/**
 * Maximum length of a key in a URL. A byte takes up to eight characters, the URL is also sent as `Referer`, and Node
 * accepts 16 KiB of headers.
 */
export const URL_KEY_BYTES_MAX = 512;
const CANDIDATES_MAX = 5_000;

export function digestOf(key: Uint8Array): string {
  return hash('sha256', key, 'base64url').slice(0, 22);
}

export function keyParameters(name: string, key: Uint8Array): Parameters {
  const digest = key.length > URL_KEY_BYTES_MAX ? digestOf(key) : undefined;
  return { [name]: escapeBytes(key.subarray(0, URL_KEY_BYTES_MAX)), digest };
}

/** Reverses `keyParameters`. Resolves with null for a long key that no longer exists. */
export async function resolveKey(context: PageContext, name: string): Promise<Uint8Array | null> {
  const given = unescapeBytes(context.query.get(name) ?? '');
  const digest = context.query.get('digest');
  if (digest === null) return given;
  const { found } = await scanKeys(context, {
    prefix: toByteString(given),
    foundMax: 1,
    examinedMax: CANDIDATES_MAX,
    matches: ({ key }) => digestOf(key) === digest,
  });
  return found[0]?.key ?? null;
}

/** Returns the first key of a page that begins `after` a key, as a byte string. */
export async function resolveStart(context: PageContext): Promise<string> {
  const after = await resolveKey(context, 'after');
  if (after === null) return toByteString(unescapeBytes(context.query.get('after') ?? ''));
  return after.length === 0 ? '' : `${toByteString(after)}\0`;
}

export function keyLink(key: Uint8Array): Html {
  return link(url('key', keyParameters('key', key)), inline(key));
}

export function leaseLink(id: bigint): Html {
  return link(url('lease', { id: leaseDigits(id) }), html`<code>${leaseDigits(id)}</code>`);
}

export async function requireKey(context: PageContext): Promise<Uint8Array> {
  requiredParameter(context.query, 'key');
  const key = await resolveKey(context, 'key');
  if (key === null)
    throw new InvalidArgumentError('this link names a long key by its digest, and no such key was found');
  return key;
}
