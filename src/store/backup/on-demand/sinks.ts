/** One interface for the streams to which a backup can be written. */
import { isError } from '../../../kernel/realms.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

export interface Sink {
  /** Writes a chunk, and resolves when the stream can accept more. */
  write(chunk: Uint8Array): Promise<void>;
  /** Ends the stream, and resolves when it has finished. */
  end(): Promise<void>;
  /** Whether data of earlier writes still waits in the stream's buffer. */
  hasBufferedData(): boolean;
}

export interface StreamSink extends Sink {
  /** Puts the stream into its error state, so that its reader does not mistake the data for a complete backup. */
  fail(error: unknown): void;
}

/** A Node writable stream. The optional members are those of `Writable` that older stream libraries lack. */
type NodeStream = NodeJS.WritableStream & { readonly writableLength?: number; destroy?(error: Error): void };

export function toSink(stream: NodeJS.WritableStream | WritableStream<Uint8Array>): StreamSink {
  if (typeof stream === 'object' && stream !== null) {
    if ('getWriter' in stream) return webSink(stream);
    if ([stream.write, stream.end, stream.on].every((method) => typeof method === 'function')) return nodeSink(stream);
  }
  throw new InvalidArgumentError(
    `backup() needs the path of a file or a directory, or a writable stream: got ${describe(stream)}`,
  );
}

function webSink(stream: WritableStream<Uint8Array>): StreamSink {
  if (stream.locked) throw new InvalidArgumentError('the stream must not be locked: release its other writer first');
  const writer = stream.getWriter();
  return {
    write: (chunk) => writer.write(chunk),
    end: () => writer.close(),
    hasBufferedData: () => false,
    // Not awaited, because an abort waits for a stalled write.
    fail: (error) => void writer.abort(error).catch(() => {}),
  };
}

/**
 * Adapts a Node stream. It waits for `drain` and not for the callback of `write`, which wrappers such as Express's
 * `compression` never call.
 */
function nodeSink(stream: NodeStream): StreamSink {
  // As in `pipeline`, the standard streams stay open.
  const isStandard = stream === process.stdout || stream === process.stderr;
  let isEnding = false;
  let failure: Error | null = null;
  let waiter: PromiseWithResolvers<void> | null = null;

  const settle = (error?: Error | null): void => {
    failure ??= error ?? null;
    if (failure === null) waiter?.resolve();
    else waiter?.reject(failure);
  };
  const run = async (start: () => void): Promise<void> => {
    if (failure !== null) throw failure;
    waiter = Promise.withResolvers();
    waiter.promise.catch(() => {}); // nothing awaits it if `start` throws
    start();
    await waiter.promise;
  };
  const onDrain = (): void => {
    if (!isEnding) settle();
  };
  stream.on('drain', onDrain);
  // This also listens for `error`, which would otherwise end the process.
  const stopWatching = process.getBuiltinModule('node:stream').finished(stream, { readable: false }, (error) => {
    settle(error ?? (isEnding ? null : new InvalidArgumentError('the stream must stay open until the backup ends it')));
  });

  return {
    write: (chunk) =>
      run(() => {
        if (stream.write(chunk) !== false) settle();
      }),
    async end() {
      isEnding = true;
      await run(() => (isStandard ? stream.write('', settle) : stream.end()));
      stream.removeListener('drain', onDrain);
      stopWatching();
    },
    hasBufferedData: () => (stream.writableLength ?? 0) > 0,
    fail(error) {
      stream.removeListener('drain', onDrain);
      if (!isStandard) stream.destroy?.(isError(error) ? error : new Error('the backup failed', { cause: error }));
    },
  };
}
