import { open } from 'node:fs/promises';
import { errorMessage } from '../../kernel/realms.ts';
import { KEY_NOT_SHOWN, looksLikeKey } from '../../kernel/text/key-material.ts';
import { isAdvertisable, isWildcard } from '../../runtimes/host/net/endpoint.ts';
import { flagWords, shellWord } from '../../runtimes/host/shell/words.ts';
import type { RequestReplyOptions } from '../../store/server/request-reply.ts';
import { advertisedHosts } from '../../store/server/transport/udp/advertised-hosts.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import { bareHost } from './host-port.ts';

/** Default address for `call`, which matches `serve --request-reply 4600`. */
export const DEFAULT_SERVER = '127.0.0.1:4600';

/**
 * Flags of `serve` and `up` that configure the optional UDP RPC listener (request-reply), which `coterie call` uses.
 */
export const REQUEST_REPLY_FLAGS: Readonly<Record<string, Flag>> = {
  'request-reply': { value: 'PORT', help: "Also serve the request-reply protocol on this UDP port (see 'call')" },
  'request-reply-key': {
    value: 'FILE',
    help: "Accept only datagrams authenticated with the secret in this file (see 'call --key')",
  },
  'request-reply-cache': { value: 'SIZE', help: 'Size of the reply cache, such as 256MiB (default: 64MiB)' },
};

/** Separate from `REQUEST_REPLY_FLAGS`, because it also applies without `--request-reply`. */
export const ADVERTISE_FLAG: Readonly<Record<'advertise', Flag>> = {
  advertise: { value: 'HOST', help: 'Host to advertise to clients and peers, for example when listening on 0.0.0.0' },
};

export type RequestReplyFlags = Omit<RequestReplyOptions, 'member' | 'directory' | 'onFailed'>;

/** Minimum size of the reply cache. A smaller cache could barely hold one reply per client. */
const CACHE_BYTES_MIN = 64 * 1024;

const SECRET_BYTES_MIN = 16;
/**
 * Maximum size of a shared-secret file. A larger one is probably the wrong file, or an endless device such as
 * /dev/urandom.
 */
const SECRET_BYTES_MAX = 4_096;

/**
 * Parses `REQUEST_REPLY_FLAGS` into server options. Returns null without `--request-reply`.
 * @throws UsageError
 */
export async function parseRequestReply(
  given: Arguments,
  host: string,
  advertised: string | undefined,
): Promise<RequestReplyFlags | null> {
  const port = given.number('request-reply', { min: 1, max: 65_535 });
  const keyFile = given.text('request-reply-key');
  const cacheBytesMax = given.bytes('request-reply-cache', { min: CACHE_BYTES_MIN });
  if (port === undefined) {
    const idle = Object.keys(REQUEST_REPLY_FLAGS).find((flag) => given.has(flag));
    if (idle !== undefined) throw new UsageError(`--${idle} requires --request-reply PORT`);
    return null;
  }
  return {
    host,
    port,
    ...(advertised !== undefined && { advertised: [advertised] }),
    ...(advertised === undefined && isWildcard(host) && { advertised: advertisedHosts(host) }),
    ...(keyFile !== undefined && { key: await readSecret(keyFile, '--request-reply-key') }),
    ...(cacheBytesMax !== undefined && { cacheBytesMax }),
  };
}

/**
 * Returns the shell-quoted flags that `coterie call` needs to reach the member at `server`. `given` holds the flags
 * with which that member was started.
 */
export function callFlags(given: Arguments, server: string): string[] {
  const keyFile = given.text('request-reply-key');
  return [
    ...(server === DEFAULT_SERVER ? [] : ['--server', server]),
    ...(keyFile === undefined ? [] : flagWords('key', keyFile)),
  ].map(shellWord);
}

/** @throws UsageError */
export function advertisedHost(given: Arguments): string | undefined {
  const text = given.text('advertise');
  if (text === undefined) return undefined;
  const host = bareHost(text);
  if (isAdvertisable(host)) return host;
  const expected = 'a host that clients can connect to, without a port, such as db1.example or 10.0.0.7';
  throw new UsageError(`--advertise must be ${expected}: got '${text}'`);
}

/** Reads the secret shared by clients and servers. The file's bytes are used without trimming. */
export async function readSecret(path: string, flag: string): Promise<Uint8Array> {
  const secret = await firstBytes(path, flag);
  if (secret.length >= SECRET_BYTES_MIN && secret.length <= SECRET_BYTES_MAX) return secret;
  const size = secret.length > SECRET_BYTES_MAX ? 'more' : `${secret.length}`;
  const remedy = "create one with 'head -c 32 /dev/urandom > FILE', and give clients and servers the same file";
  throw new UsageError(
    `${flag} must be a file of ${SECRET_BYTES_MIN} to ${SECRET_BYTES_MAX} bytes: ${path} has ${size}; ${remedy}`,
  );
}

async function firstBytes(path: string, flag: string): Promise<Uint8Array> {
  const buffer = Buffer.alloc(SECRET_BYTES_MAX + 1);
  try {
    await using file = await open(path);
    let length = 0;
    while (length < buffer.length) {
      const { bytesRead } = await file.read(buffer, length, buffer.length - length);
      if (bytesRead === 0) break;
      length += bytesRead;
    }
    return buffer.subarray(0, length);
  } catch (cause) {
    if (looksLikeKey(path)) throw new UsageError(`${flag} ${KEY_NOT_SHOWN} must be the path of a readable file`);
    const reason = errorMessage(cause);
    throw new UsageError(`cannot read the secret of ${flag}: ${reason}`, { cause });
  }
}
