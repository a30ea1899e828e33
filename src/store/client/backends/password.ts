/**
 * Lets a login succeed when a password read from a file has a stray byte order mark or trailing newlines. `user add`
 * strips both before it stores the password, but the password given at login may still have them: `$(cat FILE)` keeps a
 * CR, and `readFileSync` or a Kubernetes secret keeps everything.
 */

import { RefusedError } from '../kv/errors.ts';
import { isUnconfirmed } from './login.ts';

/** A byte order mark. A UTF-16 mark becomes two replacement characters when it is decoded as UTF-8. */
const MARK = /^(?:\ufeff|\ufffd{2})/;

/** Removes the final line end and any blank lines after it. Spaces at the end of the last line stay. */
export function withoutTrailingLines(text: string): string {
  const contentLength = text.trimEnd().length;
  const lineEnd = text.slice(contentLength).search(/[\r\n]/);
  return lineEnd === -1 ? text : text.slice(0, contentLength + lineEnd);
}

/** Lists the forms in which this password may have been stored, starting with the password exactly as given. */
function storedForms(password: string): string[] {
  const text = password.replace(MARK, '');
  // Version 0.2's `user add` stripped only one trailing LF or CRLF, so the stored password may end in newlines. The
  // shell's `$(cat FILE)` drops all trailing LFs, so add back zero to two and strip one as 0.2 did.
  const ofVersion02 = ['', '\n', '\n\n'].map((dropped) => (text + dropped).replace(/\r?\n$/, ''));
  const others = [withoutTrailingLines(text), ...ofVersion02].filter((form) => withoutTrailingLines(form) !== '');
  return [...new Set([password, ...others])];
}

/** Returns a function that logs in with each form of the password in turn. It tries the last accepted form first. */
export function tryingStoredForms<T>(password: string, logIn: (password: string) => Promise<T>): () => Promise<T> {
  const forms = storedForms(password);
  let accepted = password;
  return async () => {
    let refusal: unknown;
    for (const form of new Set([accepted, ...forms])) {
      try {
        const response = await logIn(form);
        accepted = form;
        return response;
      } catch (error) {
        if (!(error instanceof RefusedError && error.code === 'wrongPassword')) throw error;
        if (!isUnconfirmed(refusal)) refusal = error; // a form whose refusal is unconfirmed may be the right one
      }
    }
    throw refusal;
  };
}
