/**
 * Encodes job ids in URLs, and resolves them again. An id that is too long for a URL is encoded as its beginning and a
 * digest.
 */

import { type Html, html } from '../../kernel/html/template.ts';
import { toByteString } from '../api/byte-string.ts';
import { toBytes, toText } from '../client/kv/bytes.ts';
import { keyPrefix } from '../recipes/names.ts';
import { JobKeys } from '../recipes/queue/records/job-keys.ts';
import { type PageContext, requiredParameter } from './context.ts';
import { type Parameters, url } from './html.ts';
import { digestOf, URL_KEY_BYTES_MAX } from './key-links.ts';
import { scanKeys } from './key-scan.ts';

const LONG_ID_CHARACTERS_SHOWN = 128;
const CANDIDATES_MAX = 5_000;

export function queueKeys(name: string): JobKeys {
  return new JobKeys(keyPrefix('queue', name));
}

export function jobParameters(name: string, id: string): Parameters {
  const bytes = Buffer.from(id);
  if (bytes.length <= URL_KEY_BYTES_MAX) return { name, id };
  return { name, id: [...id].slice(0, LONG_ID_CHARACTERS_SHOWN).join(''), digest: digestOf(bytes) };
}

export function jobUrl(name: string, id: string, more: Parameters = {}): string {
  return url('job', { ...jobParameters(name, id), ...more });
}

/** Reverses `jobParameters`. Resolves with null for a long id that no longer exists. */
export async function resolveJobId(context: PageContext, keys: JobKeys): Promise<string | null> {
  const [id, digest] = [requiredParameter(context.query, 'id'), context.query.get('digest')];
  if (digest === null) return id;
  for (const parent of [keys.body(''), keys.outcome('')]) {
    const idIn = (key: Uint8Array): Uint8Array => key.subarray(parent.length);
    const { found } = await scanKeys(context, {
      prefix: toByteString(toBytes(parent + id, 'an id')),
      foundMax: 1,
      examinedMax: CANDIDATES_MAX,
      matches: ({ key }) => digestOf(idIn(key)) === digest,
    });
    if (found[0] !== undefined) return toText(idIn(found[0].key));
  }
  return null;
}

/**
 * Renders the search form for a job id.
 * @param name  the queue to search, or '' for all
 */
export function jobSearch(name: string, typed = ''): Html {
  return html`<form role="search" action="job">${name !== '' && html`<input type="hidden" name="name" value="${name}">`}<input name="id" aria-label="Job id" placeholder="Job id" value="${typed}" required> <button>Find job</button></form>`;
}
