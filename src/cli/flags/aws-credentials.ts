/** Implements `--aws-credentials`, the only user of the AWS SDK's credential provider, an optional peer dependency. */
import { isError } from '../../kernel/realms.ts';
import type { DestinationOptions } from '../../store/backup/target.ts';
import { CommandFailure } from '../command.ts';

const PACKAGE = '@aws-sdk/credential-provider-node';

let pendingCalls = 0;

export async function loadAwsProvider(): Promise<DestinationOptions['credentials']> {
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node').catch((error: unknown) => {
    if (!(isError(error) && 'code' in error && error.code === 'ERR_MODULE_NOT_FOUND')) throw error;
    const remedy = `run 'npm install ${PACKAGE}' where coterie is installed, with --global if coterie is global`;
    throw new CommandFailure(`--aws-credentials needs the package ${PACKAGE}: ${remedy}`);
  });
  return async () => {
    pendingCalls += 1;
    try {
      // Create a new provider each time, because a cached provider would return the credentials that the server just
      // rejected.
      return await defaultProvider({ ignoreCache: true })();
    } finally {
      pendingCalls -= 1;
    }
  };
}

/**
 * Returns whether a credential lookup is in flight. It cannot be cancelled, and its socket or child process would keep
 * a finished command from exiting.
 */
export function isAwsCallPending(): boolean {
  return pendingCalls > 0;
}
