/**
 * Reads the one field that the console posts in a body: the text of a value. Its forms are sent as `text/plain`, which
 * Fastify accepts by default, and which the JSON and form parsers of other frameworks leave alone.
 */
import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { formatBytes } from '../../kernel/size.ts';
import { CONSOLE_BODY_BYTES_MAX } from '../api/console.ts';
import { toText } from '../client/kv/bytes.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';

export const TOO_LARGE: string = `the text must be at most ${formatBytes(CONSOLE_BODY_BYTES_MAX)}`;

export interface Form {
  /** The `Content-Type` header. */
  readonly type: string | undefined;
  /** The request body: bytes, null if it is too large, or the result of a framework's body parser. */
  readonly body: unknown;
}

export async function readForm(request: IncomingMessage): Promise<Form> {
  const type = request.headers['content-type'];
  if (request.readableDidRead || request.readableEnded) {
    if ('body' in request) return { type, body: request.body };
    throw new InvalidArgumentError(
      'the application has already read this form: set it as "body" on the request that is passed to the console',
    );
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  // The rest of a large body is read and dropped, because the browser shows no response before it has sent it all.
  for await (const chunk of request) {
    bytes += Buffer.byteLength(chunk);
    if (bytes <= CONSOLE_BODY_BYTES_MAX) chunks.push(Buffer.from(chunk));
  }
  return { type, body: bytes > CONSOLE_BODY_BYTES_MAX ? null : Buffer.concat(chunks) };
}

/** Returns the field `value`, with `\n` for the line breaks that a browser sends as `\r\n`. */
export function valueIn({ type = '', body }: Form): string {
  if (body === null) throw new InvalidArgumentError(`${TOO_LARGE}: go back to the form, and shorten it`);
  const parsed = body instanceof Uint8Array && isUtf8(body) ? toText(body) : body;
  let value: unknown;
  if (typeof parsed === 'object' && parsed !== null && 'value' in parsed) value = parsed.value;
  else if (typeof parsed === 'string')
    value = /^text\/plain/i.test(type)
      ? /^value=(.*)\r\n$/s.exec(parsed)?.[1]
      : new URLSearchParams(parsed).get('value');
  if (typeof value !== 'string') throw new InvalidArgumentError('the form must have the field "value", in UTF-8');
  return value.replaceAll('\r\n', '\n');
}
