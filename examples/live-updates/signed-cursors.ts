/** Signs the cursors that go to a browser, so that it can send back only a position that the server has given it. */
import { createHmac, timingSafeEqual } from 'node:crypto';

/** @param scope  names the query, and the user if there is one. The result is valid only with the same scope */
export function signCursor(secret: string, scope: string, cursor: string): string {
  const signature = createHmac('sha256', secret).update(JSON.stringify([scope, cursor]));
  return `${signature.digest('base64url')}.${cursor}`;
}

/** Returns the cursor, or undefined if its signature is missing or wrong. */
export function verifyCursor(secret: string, scope: string, signed: string): string | undefined {
  const cursor = signed.slice(signed.indexOf('.') + 1);
  const given = Buffer.from(signed);
  const expected = Buffer.from(signCursor(secret, scope, cursor));
  return given.length === expected.length && timingSafeEqual(given, expected) ? cursor : undefined;
}
