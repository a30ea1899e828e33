/** Fixture data that releases from 0.10 on write in addition to `contents-0.9.ts`: express-session sessions. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Namespace } from '../../src/exports/coterie.ts';
import { ROOT } from '../support/paths.ts';

const OPTIONS = { ttlSeconds: Number.POSITIVE_INFINITY };
/**
 * Returns a cookie that expires in `year`. Sessions expire by the reader's clock, so the fixtures use dates far in the
 * future.
 */
const cookieUntil = (year: number) => ({ expires: `${year}-01-01T00:00:00.000Z`, httpOnly: true, path: '/' });
const SESSIONS = {
  expiring: { cookie: cookieUntil(2110), user: 'ann', cart: ['größe', 2] },
  lasting: { cookie: { expires: null, httpOnly: true, path: '/' }, user: 'bob' },
  touched: { cookie: cookieUntil(2111), user: 'eve' },
};

/** Returns a function that calls a method of a release's session store. */
async function sessionStoreOf(checkout: string, view: Namespace) {
  const { CoterieSessions } = await import(pathToFileURL(join(checkout, 'src/exports/express-session.ts')).href);
  const sessions = new CoterieSessions(view, OPTIONS);
  return (method: string, ...parameters: unknown[]) => promisify(sessions[method]).apply(sessions, parameters);
}

/** @param checkout  the release to which `view` belongs */
export async function writeContents010(view: Namespace, checkout: string): Promise<void> {
  const call = await sessionStoreOf(checkout, view);
  await call('set', 'expiring', SESSIONS.expiring);
  await call('set', 'lasting', SESSIONS.lasting);
  await call('set', 'touched', { ...SESSIONS.touched, cookie: cookieUntil(2110) });
  await call('touch', 'touched', SESSIONS.touched);
  await call('set', 'destroyed', SESSIONS.lasting);
  await call('destroy', 'destroyed');
}

/** Verifies the data that `writeContents010` wrote, and destroys a session. */
export async function verifyContents010(view: Namespace, checkout: string = ROOT): Promise<void> {
  const call = await sessionStoreOf(checkout, view);
  assert.deepEqual(await call('all'), SESSIONS);
  const extended = { ...SESSIONS.expiring, cookie: cookieUntil(2115) };
  await call('touch', 'expiring', extended);
  assert.deepEqual(await call('get', 'expiring'), extended);
  await call('destroy', 'lasting');
  assert.equal(await call('length'), 2);
}
