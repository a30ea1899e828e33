/** The structured fields of a log line. Event names and their fields are stable, whereas the line's text may change. */
export interface LogFields {
  readonly level: 'info' | 'warn' | 'error';
  readonly event: string;
  readonly [field: string]: unknown;
}

/** A logger. Receives a line of text for the operator, and the same information as structured fields. */
export type Log = (line: string, fields?: LogFields) => void;

/** Prefix of the log line of the event `checkingData`. */
export const CHECKING_DATA = 'checking the data file';

/** Counts of dropped log lines: request warnings over their rate limit, and lines that the output did not accept. */
export const droppedLogLines = { rateLimit: 0, output: 0 };
