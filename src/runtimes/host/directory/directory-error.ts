export type DirectoryErrorCode = 'directoryUnusable' | 'directoryForeign' | 'directoryFormat';

/** A data directory is not writable, belongs to another node or cluster, or has a damaged or unsupported format. */
export class DirectoryError extends Error {
  override readonly name = 'DirectoryError';
  readonly code: DirectoryErrorCode;

  constructor(code: DirectoryErrorCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
  }
}
