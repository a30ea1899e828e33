/** The structured fields of a log line. Event names and their fields are stable, whereas the line's text may change. */
export interface LogFields {
  readonly level: 'info' | 'warn' | 'error';
  readonly event: string;
  readonly [field: string]: unknown;
}

/** A logger. Receives a line of text for the operator, and the same information as structured fields. */
export type Log = (line: string, fields?: LogFields) => void;

/** Begins the line of the event `checkingData`. */
export const CHECKING_DATA = 'checking the data file';

/** Lines that this process has not logged: warnings of requests over their rate, and lines that the output did not take. */
export const droppedLogLines = { rateLimit: 0, output: 0 };
