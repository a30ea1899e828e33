/** Gives a program that starts from a file its own working directory. */
import fs from 'node:fs';
import { isAbsolute, sep } from 'node:path';
import type { Replacements } from '../replacements.ts';
import { nodeBinding } from './binding.ts';

/** The functions that read from a path. The public functions listed here call native code that cannot be replaced. */
const READERS: readonly (readonly [owner: object, names: readonly string[]])[] = [
  [
    nodeBinding('fs'),
    [
      ...['access', 'existsSync', 'internalModuleStat', 'lstat', 'stat', 'statfs', 'open', 'openFileHandle'],
      ...['readdir', 'readdirRecursive', 'readFileUtf8', 'readlink', 'realpath'],
    ],
  ],
  [fs, ['openAsBlob', 'opendir', 'opendirSync', 'readFile']],
  [fs.promises, ['opendir', 'readFile']],
];

export function replaceWorkingDirectory(replacements: Replacements): void {
  const realCwd = process.cwd;
  replacements.method(process, 'cwd', ({ program, real }) => program.file?.cwd ?? real());
  for (const [owner, names] of READERS) {
    for (const name of names) {
      replacements.method(owner, name, ({ program: { file }, args: [target, ...rest], real }) => {
        const path = typeof target === 'string' || Buffer.isBuffer(target) ? String(target) : '';
        if (file === null || path === '' || isAbsolute(path) || file.cwd === realCwd()) return real();
        return real([file.cwd + sep + path, ...rest]);
      });
    }
  }
}
