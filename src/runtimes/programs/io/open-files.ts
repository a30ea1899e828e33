/** Closes the files that a program leaves open, as the kernel does when a process ends. */
import fs from 'node:fs';
import { outsidePrograms, type Program, perProgram } from '../program.ts';
import type { Replacements } from '../replacements.ts';

/** Functions that close a file, by its descriptor or handle. */
const openFilesOf = perProgram((program) => {
  const files = new Map<unknown, () => void>();
  program.onEnd(() => {
    for (const close of files.values()) outsidePrograms(close);
    files.clear();
  });
  return files;
});

/**
 * Tracks the files that a file-based program opens, to close them when it ends. A program started from a function is
 * exempt, because it shares its modules and their open files with the test.
 */
export function closeFilesAtEnd(replacements: Replacements): void {
  replacements.method(fs.promises, 'open', ({ program, real }) => {
    const opening = real() as Promise<fs.promises.FileHandle>;
    if (program.file === null) return opening;
    return opening.then((handle) => {
      const files = openFilesOf(program).set(handle, () => void handle.close().catch(() => {}));
      (handle as unknown as NodeJS.EventEmitter).once('close', () => files.delete(handle));
      return handle;
    });
  });
  replacements.method(fs, 'openSync', ({ program, real }) => {
    const fd = real() as number;
    if (program.file !== null) track(program, fd);
    return fd;
  });
  replacements.method(fs, 'open', ({ program, args, real }) => {
    const callback = args.at(-1);
    if (program.file === null || typeof callback !== 'function') return real();
    const onOpened = (...results: [Error | null, number]): void => {
      if (results[0] === null) track(program, results[1]);
      callback(...results);
    };
    return real([...args.slice(0, -1), onOpened]);
  });
  for (const name of ['close', 'closeSync']) {
    replacements.method(fs, name, ({ program, args, real }) => {
      if (program.file !== null) openFilesOf(program).delete(args[0]);
      return real();
    });
  }
}

function track(program: Program, fd: number): void {
  openFilesOf(program).set(fd, () => {
    try {
      fs.closeSync(fd);
    } catch {
      // The program has already closed the file in an untracked way.
    }
  });
}

export function isClosedAtEnd(program: Program, fd: number): boolean {
  return openFilesOf(program)
    .keys()
    .some((file) => file === fd || (file as fs.promises.FileHandle).fd === fd);
}
