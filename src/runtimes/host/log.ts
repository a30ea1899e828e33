/** These say to programs what a line's sentence says to people. Events and their fields stay; sentences may change. */
export interface LogFields {
  readonly level: 'info' | 'warn' | 'error';
  readonly event: string;
  readonly [field: string]: unknown;
}

/** Takes a line for the operator. */
export type Log = (line: string, fields?: LogFields) => void;
