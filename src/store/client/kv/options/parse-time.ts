const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i;
const EXAMPLE = '2027-03-01T14:05:00Z';

/**
 * Parses a time that a user has written, and returns its milliseconds since the Unix epoch, or the message with which to
 * refuse it. A time needs a zone, so that every machine reads it alike. Digits below a millisecond are dropped, so that
 * the result is never later than the text.
 * @param subject  the flag or option that has the text
 * @param alternative  what else the subject accepts, such as `a duration`
 */
export function parseTime(text: string, subject: string, alternative: string): number | string {
  const [, date, minute, second = '00', fraction = '', zone] = TIME.exec(text) ?? [];
  const local = `${date}T${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const localMs = Date.parse(`${local}Z`);
  // The comparison refuses a day such as February 30, which Date.parse accepts.
  if (Number.isNaN(localMs) || new Date(localMs).toISOString() !== `${local}Z`)
    return `${subject} must be ${alternative}, or a time such as ${EXAMPLE}: got '${text}'`;
  if (zone === undefined) {
    const written = `${date}T${minute}:${second}${fraction === '' ? '' : `.${fraction}`}`;
    return `${subject} needs a time zone: write ${written}Z for UTC, or an offset as in ${written}+01:00`;
  }
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(3).replace(':', '') || '00'}` : 'Z';
  const timeMs = Date.parse(local + offset);
  return Number.isNaN(timeMs) ? `the offset in ${subject} must be within 23:59 hours: got '${zone}'` : timeMs;
}
