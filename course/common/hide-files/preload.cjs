/**
 * Loaded into the instance of a solution that repeats steps. To it, the files that the solution has written look empty.
 * A solution that only writes files, such as a debug log, replies as before. One that keeps state in them does not.
 * sitecustomize.py does the same for Python. Handlers are synchronous, so only synchronous calls matter.
 */
const fs = require('node:fs');
const Module = require('node:module');
const { devNull, tmpdir } = require('node:os');
const { basename, join } = require('node:path');

const SINCE_MS = Number(process.env.COTERIE_HIDE_FILES_SINCE_MS);
/** An earlier test may have written the files. Settings take a few files, and a store of states takes many. */
const OLD_FILES_MAX = 8;
const CODE = /\.[cm]?[jt]s$|[\\/]node_modules[\\/]/;

const { openSync, readFileSync, readdirSync } = fs;
const oldFiles = new Set();

/** Returns the status of a data file, or null for code, a device, a directory or a missing file. */
function statusOf(path) {
  if (typeof path === 'number' || CODE.test(String(path))) return null;
  try {
    const status = fs.statSync(path);
    return status.isFile() ? status : null;
  } catch {
    return null;
  }
}

function isHidden(path) {
  const status = statusOf(path);
  if (status === null) return false;
  const id = `${status.dev}/${status.ino}`;
  if (status.ctimeMs <= SINCE_MS && oldFiles.size < OLD_FILES_MAX) oldFiles.add(id);
  return status.ctimeMs > SINCE_MS || !oldFiles.has(id);
}

/** A file for both reading and writing is replaced by an empty one, which this instance alone can see. */
function privateFile() {
  const directory = fs.mkdtempSync(join(tmpdir(), 'coterie-hidden-'));
  const descriptor = openSync(join(directory, 'file'), 'w+');
  fs.rmSync(directory, { recursive: true, force: true });
  return descriptor;
}

function hideFiles() {
  const { O_RDWR, O_WRONLY } = fs.constants;
  fs.readFileSync = (path, ...rest) => readFileSync(isHidden(path) ? devNull : path, ...rest);
  fs.openSync = (path, flags = 'r', ...rest) => {
    const isText = typeof flags === 'string';
    if (isText ? flags.includes('+') : flags & O_RDWR) return privateFile();
    const isRead = isText ? flags.includes('r') : !(flags & O_WRONLY);
    return openSync(isRead && isHidden(path) ? devNull : path, flags, ...rest);
  };
  fs.readdirSync = (path, ...rest) =>
    readdirSync(path, ...rest).filter((entry) => {
      const status = statusOf(join(String(path), String(entry.name ?? entry)));
      return status === null || status.ctimeMs <= SINCE_MS;
    });
  // SQLite opens its files in C.
  const sqlite = require('node:sqlite');
  // The class has two names, and the first releases of Node 26 know only the older one.
  for (const name of ['Database', 'DatabaseSync'].filter((each) => each in sqlite)) {
    const Database = sqlite[name];
    sqlite[name] = class extends Database {
      constructor(_, ...rest) {
        super(':memory:', ...rest);
      }
    };
  }
  Module.syncBuiltinESMExports();
}

// Tools that start the solution inherit the environment, and must see their own files.
if (/^solution\.[cm]?[jt]s$/.test(basename(process.argv[1] ?? ''))) hideFiles();
