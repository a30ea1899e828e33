/** The destination of a continuous backup. Credentials have no flags, because other users can see a command line. */
import { workingDirectory } from '../../runtimes/host/given-path.ts';
import type { Destination } from '../../store/backup/destinations/destination.ts';
import { openDestination } from '../../store/backup/destinations/open.ts';
import { type DestinationSettings, resolveDestination } from '../../store/backup/destinations/settings.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import type { Terminal } from '../terminal.ts';

export const DESTINATION_FLAGS: Readonly<Record<string, Flag>> = {
  's3-endpoint': {
    value: 'URL',
    help: "The bucket's server, if it is not AWS (default: $AWS_ENDPOINT_URL_S3 or $AWS_ENDPOINT_URL)",
  },
  's3-region': { value: 'NAME', help: "The bucket's region (default: $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1)" },
};

/** Reads the destination that is the command's first argument: a directory or `s3://BUCKET/PREFIX`. */
export function parseDestination(given: Arguments, { env }: Pick<Terminal, 'env'>): DestinationSettings {
  const options = { to: given.at(0), endpoint: given.text('s3-endpoint'), region: given.text('s3-region') };
  const names = { to: 'the destination', endpoint: '--s3-endpoint', region: '--s3-region' };
  return resolveDestination(options, { env, workingDirectory: workingDirectory(), names, ErrorClass: UsageError });
}

/** Opens the destination that is the command's first argument. It needs no closing. */
export function openGivenDestination(given: Arguments, terminal: Pick<Terminal, 'env'>): Promise<Destination> {
  return openDestination(parseDestination(given, terminal));
}
