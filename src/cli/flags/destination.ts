/**
 * Parses the destination of a continuous backup. S3 access keys have no flags, because other users can see a command
 * line.
 */
import { workingDirectory } from '../../runtimes/host/given-path.ts';
import type { Destination } from '../../store/backup/destinations/destination.ts';
import { openDestination } from '../../store/backup/destinations/open.ts';
import { type DestinationSettings, resolveDestination } from '../../store/backup/destinations/settings.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { loadAwsProvider } from './aws-credentials.ts';

export const DESTINATION_FLAGS: Readonly<Record<string, Flag>> = {
  's3-endpoint': {
    value: 'URL',
    help: "The bucket's server, if it is not AWS (default: $AWS_ENDPOINT_URL_S3 or $AWS_ENDPOINT_URL)",
  },
  's3-region': { value: 'NAME', help: "The bucket's region (default: $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1)" },
  'aws-credentials': {
    help: "Get and renew the bucket's credentials as AWS's SDK does: from a role, a profile or SSO",
  },
};

/** Reads the destination that is the command's first argument: a directory or `s3://BUCKET/PREFIX`. */
export async function parseDestination(given: Arguments, { env }: Pick<Terminal, 'env'>): Promise<DestinationSettings> {
  const credentials = given.has('aws-credentials') ? await loadAwsProvider() : undefined;
  const options = {
    to: given.at(0),
    endpoint: given.text('s3-endpoint'),
    region: given.text('s3-region'),
    credentials,
  };
  const names = {
    to: 'the destination',
    endpoint: '--s3-endpoint',
    region: '--s3-region',
    credentials: '--aws-credentials',
  };
  return resolveDestination(options, { env, workingDirectory: workingDirectory(), names, ErrorClass: UsageError });
}

/** Opens the destination that is the command's first argument. It needs no closing. */
export async function openGivenDestination(given: Arguments, terminal: Pick<Terminal, 'env'>): Promise<Destination> {
  return await openDestination(await parseDestination(given, terminal));
}
