/** A flag, variable or config file that is invalid, or that Coterie cannot honour. */
export class EtcdConfigError extends Error {
  override readonly name = 'EtcdConfigError';
  readonly code = 'wrongUse';
}

/** The settings are valid, but the member cannot run with them. The message says what to do. */
export class EtcdMemberError extends Error {
  override readonly name = 'EtcdMemberError';
  readonly code = 'failed';
}
