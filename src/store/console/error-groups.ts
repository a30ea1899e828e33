/**
 * Groups errors whose messages differ only in ids and numbers. Different codes or ports make different groups. A group
 * can be discarded as a whole, so a number that could be either an id or a code counts as a code.
 */
import { hash } from 'node:crypto';
import type { StateKey } from '../recipes/queue/records/job-keys.ts';

const COMPARED_CHARACTERS_MAX = 2_000;
const PLACEHOLDER = '#';
/** A word, with the hyphens and underscores of an id such as a UUID. */
const WORD = /[\p{L}\p{N}_]+(?:-[\p{L}\p{N}_]+)*/gu;
/** Ids that can lack a digit: hexadecimal ones, and those of the form `cus_NffrFeUfNVHib`. */
const ID_WITHOUT_DIGIT = /^(?:[a-f]{8,}|[a-z]{2,8}_(?=.*[a-z])(?=(?:.*[A-Z]){3})[A-Za-z]{10,})$/;
const EMAIL_ADDRESS = /(?<![\w.+-])[\w.+-]+@[\w-]+(?:\.[\w-]+)+/g;
/** Matches the run of `#` placeholders that masking leaves of a time, an address, a decimal or a list of ids. */
const PLACEHOLDERS = /(?:(?<![\w#])-)?#(?:(?:[.:/+-]|, ?| )#)*/g;

/**
 * Matches a possible error code: a word with a digit, or an SMTP status such as `5.1.1`. In `A:1->B:2`, the client's
 * port is matched with its hyphen.
 */
const CANDIDATE = /(?<![\w-])(?:(?<!\.)[45]\.\d\.\d{1,3}|[\w-]*\d[\w-]*)/g;
/** Number of preceding characters that are used to classify a number as an id or a code. */
const CONTEXT_CHARACTERS = 40;
/**
 * Matches the text before an id that looks like a code, as in `order ORD-17` and `user:17`. It does not match in
 * `cannot save order: ORA-00001`, where an error code follows.
 */
const BEFORE_ID = /\b(?:id|key|job|order|invoice|user|customer|account|item|product|sku|ticket)(?:[:=]| ["'#]?)$/i;
/** Matches the text after a quantity: the rest of a longer number, or a unit. */
const AFTER_QUANTITY = /^(?:[.,:]\d| (?:ms|seconds|bytes|rows|items|results)\b)/;

/** The patterns that identify a word as an error code or port, by the word itself and the text around it. */
const CODES: readonly { readonly word: RegExp; readonly before?: RegExp; readonly after?: RegExp }[] = [
  // ORA-00001, ERR_HTTP_404, E11000, SQL0803N, 40P01, 0x80070005, 5.1.1
  { word: /^(?:(?:[A-Z]{2,10}[-_]){1,3}\d{2,6}|[A-Z]{1,6}\d{2,6}[A-Z]?|\d\d[A-Z]\d\d|0x[\dA-Fa-f]{8}|\d\.\d\.\d+)$/ },
  // SQLCODE=-803, exited with 137, HTTP/1.1 404
  {
    word: /^-?\d[\dA-Z]{0,5}$/i,
    before:
      /(?:(?<!zip ?|postal ?|bar)code|status|error|http(?:\/[\d.]+)?|\b(?:err|errno|rc|sqlstate|msg|smtp|signal|port|exit|exited|returned))(?: with)?[ :="'([#]{1,4}$/i,
  },
  // An HTTP status, in contexts where other numbers would be ambiguous: got 404, rejected (413)
  {
    word: /^[1-5]\d\d$/,
    before: /(?:^|\(|-> |(?:response|responded|answered|received|got|failed)(?: with)?[ :="'[]{1,4})$/i,
  },
  // A number that is the whole message, or its leading label: 23505, [1062] query failed
  { word: /^-?\d+$/, before: /^\[?$/, after: /^(?:$|[:\]])/ },
  // A port: db-1:5432, 10.0.0.1:5432, [fe80::2]:5432, ::1:5432, tcp :8080
  { word: /^\d{2,5}$/, before: /(?:(?<![\w-])\d*[a-z][\w.-]*|\d\.\d+\.\d+|\]|::[\da-f:]*| ):$/i },
];

/**
 * Returns a job's last error as text, or null if no attempt has failed. Workers of 0.2 may store an error that is not a
 * string.
 */
export function errorOf({ progress: { error } }: StateKey): string | null {
  if (error === undefined || error === null) return null;
  return typeof error === 'string' ? error : JSON.stringify(error);
}

/** Replaces ids, email addresses and numbers other than codes and ports with `#`. */
export function errorPattern(message: string): string {
  const text = message.slice(0, COMPARED_CHARACTERS_MAX);
  let [pattern, end] = ['', 0];
  for (const { 0: word, index } of text.matchAll(CANDIDATE)) {
    const before = text.slice(Math.max(0, index - CONTEXT_CHARACTERS), index);
    if (!isCode(before, word, text.slice(index + word.length))) continue;
    pattern += maskAll(text.slice(end, index)) + word;
    end = index + word.length;
  }
  return pattern + maskAll(text.slice(end));
}

function isCode(before: string, word: string, after: string): boolean {
  const hasForm = CODES.some(
    (code) => code.word.test(word) && (code.before?.test(before) ?? true) && (code.after?.test(after) ?? true),
  );
  return hasForm && !BEFORE_ID.test(before) && !AFTER_QUANTITY.test(after);
}

function maskAll(text: string): string {
  return text
    .replace(EMAIL_ADDRESS, PLACEHOLDER)
    .replace(WORD, (word) => (/\d/.test(word) || ID_WITHOUT_DIGIT.test(word) ? mask(word) : word))
    .replace(PLACEHOLDERS, PLACEHOLDER);
}

/**
 * Masks a word that contains an id. It keeps the letters of a name such as `orders_2_pkey`, and text in scripts without
 * spaces, where one word is a whole sentence.
 */
function mask(word: string): string {
  if (/[^ -~]/.test(word)) return word.replace(/[\w-]+/g, (part) => (/\d/.test(part) ? PLACEHOLDER : part));
  const isName = /^(?:(?:[a-z]{3,}|[A-Z]{3,}|\d+)(?:[_-]|$))+$/.test(word) && !/^[\da-f-]+$/i.test(word);
  return isName && word.split(/[_-]/).length > 2 ? word.replace(/\d+/g, PLACEHOLDER) : PLACEHOLDER;
}

/** Returns the id of the error group of a job, for use in URLs. */
export function errorGroupOf(job: StateKey): string {
  return hash('sha256', errorPattern(errorOf(job) ?? ''), 'base64url').slice(0, 22);
}
