/** Captures what a program writes to `console`, `process.stdout` and `process.stderr`. */
import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { outsidePrograms, type Program, perProgram } from './program.ts';
import type { Replacements } from './replacements.ts';

export type StreamName = 'stdout' | 'stderr';

/** Returns a program's standard output and error. Like pipes, they are not TTYs. */
export const streamsOf: (program: Program) => Readonly<Record<StreamName, Writable>> = perProgram((program) => ({
  stdout: Object.assign(createStream(program, 'stdout'), { fd: 1 }),
  stderr: Object.assign(createStream(program, 'stderr'), { fd: 2 }),
}));

function createStream(program: Program, name: StreamName): Writable {
  const decoder = new TextDecoder();
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      program.print(name, decoder.decode(chunk, { stream: true }));
      done();
    },
  });
}

const consoleOf = perProgram((program): object => {
  const own = new Console({ ...streamsOf(program), colorMode: false, ignoreErrors: false });
  // Reimplement `console.time`, because Node's version reads the real clock.
  const startsMs = new Map<string, number>();
  const timeLog = (label = 'default', ...data: unknown[]): void => {
    const startMs = startsMs.get(label);
    if (startMs !== undefined) own.log('%s: %sms', label, (program.host.now() - startMs).toFixed(3), ...data);
  };
  return Object.assign(own, {
    time: (label = 'default') => void startsMs.set(label, program.host.now()),
    timeLog,
    timeEnd(label = 'default') {
      timeLog(label);
      startsMs.delete(label);
    },
  });
});

export function replaceOutput(replacements: Replacements): void {
  for (const name of Object.keys(Console.prototype)) {
    replacements.method(console, name, ({ program, args, real }) => {
      const own = consoleOf(program);
      Reflect.apply(Reflect.get(own, name), own, args);
      if (program.echoes && program.isAlive) outsidePrograms(real);
    });
  }
  for (const name of ['stdout', 'stderr'] as const) {
    replacements.method(process[name], 'write', ({ program, args, real }) => {
      const stream = streamsOf(program)[name];
      const result = Reflect.apply(stream.write, stream, args);
      const withoutCallback = args.filter((arg) => typeof arg !== 'function');
      if (program.echoes && program.isAlive) outsidePrograms(() => real(withoutCallback));
      return result;
    });
  }
}
