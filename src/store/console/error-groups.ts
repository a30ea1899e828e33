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
/** What is left of a time, an address, a decimal or a list of ids. */
const PLACEHOLDERS = /(?:(?<![\w#])-)?#(?:(?:[.:/+-]|, ?| )#)*/g;

/** A status of HTTP or SMTP, at the start of a message or after a word that announces it. */
const STATUS =
  /(?<=^|(?:http(?:\/[\d.]{1,3})?|smtp|status|code|error|response|returned|responded|failed)(?: with)?[ :="'([]{1,4})[1-5]\d\d/;
/** A number after a word that announces it, or one that is the whole message or its label. */
const NUMERIC_CODE =
  /(?<=\b(?:(?<!(?:zip|postal) )code|(?:exit|error|with)[ _]?(?:code|status)|errno|err|error|sqlstate|msg|signal|port)[ :="'([]{1,4})-?\d[\dA-Z]{0,5}|^-?\d+(?=$|:)/;
/** Codes that are known by their form: `ORA-00001`, `E11000`, `SQL0803N`, `0x80070005`, and SMTP's `5.1.1`. */
const NAMED_CODE =
  /(?<![\w-])(?:[A-Z]{2,8}[-_]\d{2,6}|[A-Z]{1,5}\d{3,5}[A-Z]?|0x[\dA-Fa-f]{8}|(?<!\.)[45]\.\d\.\d{1,3})/;
/** The port of a host name or an IP address. In `A:1->B:2`, the first is a client's, which differs each time. */
const PORT = /(?<=(?:(?<![\w-])[a-z][\w.-]{0,80}|\d\.\d{1,3}\.\d{1,3}|\]|::1):)\d{2,5}(?!->)/;
/** `order ORD-17` and `user:17` are ids, despite their form. In `cannot save order: ORA-00001`, a cause follows. */
const AFTER_RECORD =
  /(?<!\b(?:id|key|job|order|invoice|user|customer|account|item|product|sku|ticket)(?:[:=]| ["'#]?))/;
/** Matches a code that is neither the start of a longer number or id, nor a quantity. */
const CODE = new RegExp(
  `(?=[\\dA-Z-])(?i:${AFTER_RECORD.source})((?i:${STATUS.source}|${NUMERIC_CODE.source}|${PORT.source})|${NAMED_CODE.source})(?![\\w-]|[.,:]\\d| (?:ms|bytes)\\b)`,
);

/** Returns null if no attempt has failed. Workers of 0.2 may store an error that is not a string. */
export function errorOf({ progress: { error } }: StateKey): string | null {
  if (error === undefined || error === null) return null;
  return typeof error === 'string' ? error : JSON.stringify(error);
}

/** Replaces ids, email addresses and numbers other than codes and ports with `#`. */
export function errorPattern(message: string): string {
  const parts = message.slice(0, COMPARED_CHARACTERS_MAX).split(CODE);
  // The codes are at the odd indexes.
  return parts.map((part, at) => (at % 2 === 1 ? part : maskAll(part))).join('');
}

function maskAll(text: string): string {
  return text
    .replace(EMAIL_ADDRESS, PLACEHOLDER)
    .replace(WORD, (word) => (/\d/.test(word) || ID_WITHOUT_DIGIT.test(word) ? mask(word) : word))
    .replace(PLACEHOLDERS, PLACEHOLDER);
}

/** Keeps the words of a name such as `orders_2_pkey`, and scripts without spaces, in which a word is a whole sentence. */
function mask(word: string): string {
  if (/[^ -~]/.test(word)) return word.replace(/[\w-]+/g, (part) => (/\d/.test(part) ? PLACEHOLDER : part));
  const isName = /^(?:(?:[a-z]{3,}|[A-Z]{3,}|\d+)(?:[_-]|$))+$/.test(word) && !/^[\da-f-]+$/i.test(word);
  return isName && word.split(/[_-]/).length > 2 ? word.replace(/\d+/g, PLACEHOLDER) : PLACEHOLDER;
}

/** Names the group of a job's error in URLs. */
export function errorGroupOf(job: StateKey): string {
  return hash('sha256', errorPattern(errorOf(job) ?? ''), 'base64url').slice(0, 22);
}
