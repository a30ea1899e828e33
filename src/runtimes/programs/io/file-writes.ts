/** Reports changes to the real file system and reads of real devices. Writes to descriptors 1 and 2 are output. */
import fs from 'node:fs';
import { complete, completed } from '../completion.ts';
import { replaceNativeFileCalls, skipNativeCall } from '../node-internals/files.ts';
import { outsidePrograms, type Program } from '../program.ts';
import type { ReplacedCall, Replacements } from '../replacements.ts';
import { refuseOrWarn } from './real-call.ts';

const WRITE_ADVICE = 'keep the data in memory or in the store, or write it in the test';
const DEVICE_ADVICE = 'use node:crypto for random bytes, and pass input in arguments or the environment';
/** The machine on which the test's own function runs. */
const OBSERVER = 'observer';

const { O_WRONLY, O_RDWR, O_CREAT, O_TRUNC, O_APPEND } = fs.constants;
const WRITING_FLAGS = O_WRONLY | O_RDWR | O_CREAT | O_TRUNC | O_APPEND;
const INPUT_DEVICE = /^\/dev\/(?:u?random|stdin|tty|fd\/0)$/;

/** Functions that always change the file system. Each name exists in node:fs, in its native binding, or in both. */
const CHANGES = [
  ...['chmod', 'chown', 'fchmod', 'fchown', 'futimes', 'lchmod', 'lchown', 'lutimes', 'utimes'],
  ...['copyFile', 'cp', 'ftruncate', 'link', 'rename', 'symlink', 'truncate'],
  ...['mkdir', 'mkdtemp', 'mkdtempDisposable', 'rm', 'rmdir', 'unlink'],
];

type Call = ReplacedCall<object>;

export function replaceFileWrites(replacements: Replacements): void {
  // Intercept the public functions for the best name and line in errors, and the native ones to catch calls that bypass
  // them.
  const forms = (name: string): [owner: object, key: string, label: string][] => [
    [fs, name, `fs.${name}`],
    [fs, `${name}Sync`, `fs.${name}Sync`],
    [fs.promises, name, `fs.promises.${name}`],
  ];
  const replace = (names: readonly string[], simulate: (call: Call, label: string) => unknown): void => {
    for (const [owner, key, label] of names.flatMap(forms)) {
      replacements.method(owner, key, (call) => simulate(call, label));
    }
  };
  replace(CHANGES, write);
  replace(['writeFile', 'appendFile'], (call, label) => {
    if (call.args[0] === '/dev/null') return discard(call, label);
    return isOutput(call.args[0]) ? call.real() : write(call, label);
  });
  replace(['open'], (call, label) => open(call, label, call.args[1]));
  replace(['readFile', 'createReadStream'], read);
  replace(['createWriteStream'], (call, label) => {
    const target = (call.args[1] as { fd?: unknown } | undefined)?.fd ?? call.args[0];
    return isSink(target) ? call.real() : write(call, label);
  });

  replaceNativeFileCalls(replacements, CHANGES, {
    change: write,
    open: (call, flags) => open(call, 'fs.open', flags),
    read: (call) => read(call, 'fs.read'),
    write(call, readData) {
      const [target] = call.args;
      if (!isSink(target) && !isNullDevice(target)) return write(call, 'fs.write');
      const data = readData();
      if (isOutput(target)) print(call.program, target, data);
      return skipNativeCall(call, data.length);
    },
    syncOrClose: (call) => (isOutput(call.args[0]) ? skipNativeCall(call) : call.real()),
  });
}

function write({ program, real }: Call, label: string): unknown {
  return refuseOrWarn(program, label, WRITE_ADVICE, real, isTest(program));
}

/** Completes a `writeFile` to the null device without writing, because its native call may not reveal the path. */
function discard({ program, args }: Call, label: string): unknown {
  const callback = args.at(-1);
  if (typeof callback === 'function') return complete(program, null, () => callback(null));
  return label.endsWith('Sync') ? undefined : completed(program, Promise.resolve());
}

function read(call: Call, label: string): unknown {
  const [source] = call.args;
  const isDevice = source === 0 || INPUT_DEVICE.test(pathOf(source));
  if (!isDevice) return call.real();
  return refuseOrWarn(call.program, `${label} of ${source === 0 ? 'stdin' : pathOf(source)}`, DEVICE_ADVICE, call.real);
}

function open(call: Call, label: string, flags: unknown): unknown {
  const writes =
    typeof flags === 'number' ? (flags & WRITING_FLAGS) !== 0 : typeof flags === 'string' && /[wa+]/.test(flags);
  return writes && !isSink(call.args[0]) ? write(call, `${label} for writing`) : read(call, label);
}

function isTest(program: Program): boolean {
  return program.file === null && program.host.name === OBSERVER;
}

function print(program: Program, fd: 1 | 2, data: Buffer): void {
  program.print(fd === 1 ? 'stdout' : 'stderr', data.toString());
  if (program.echoes && program.isAlive) outsidePrograms(() => fs.writeSync(fd, data));
}

function isOutput(target: unknown): target is 1 | 2 {
  return target === 1 || target === 2;
}

/** Whether writing to a path or descriptor changes no file. */
function isSink(target: unknown): boolean {
  return isOutput(target) || target === '/dev/null';
}

function isNullDevice(fd: unknown): boolean {
  if (typeof fd !== 'number' || process.platform === 'win32') return false;
  try {
    const stats = fs.fstatSync(fd);
    return stats.isCharacterDevice() && stats.rdev === fs.statSync('/dev/null').rdev;
  } catch {
    return false; // the write reports the bad descriptor
  }
}

function pathOf(source: unknown): string {
  if (source instanceof URL) return source.pathname;
  return typeof source === 'string' || Buffer.isBuffer(source) ? source.toString() : '';
}
