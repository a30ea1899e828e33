/**
 * Decides which test files share a process, and so load and optimize their code once. The groups depend only on the
 * selected files, so a failure that needs a neighbouring file can be repeated.
 */
import { readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { suiteOf } from './select.ts';

/** Marks a file that changes or measures the state of its process. The reason follows. */
const OWN_PROCESS = /^\/\/ Needs its own process: /m;
/** The folder with which a file's subfolder is run. */
const FOLDER = /^(?:src\/(?:store\/|runtimes\/)?|test\/)[^/]+(?=\/)/;
/** A group's files run one after another, so a large group of slow files would still run when all others have ended. */
const FILES_MAX = { unit: 100, e2e: 6, long: 4 };

export interface Group {
  readonly name: string;
  readonly files: readonly string[];
}

/** Returns the groups in the order of their first files. */
export function groupFiles(files: readonly string[], isolate: boolean): Group[] {
  const groups: string[][] = [];
  const latest = new Map<string, string[]>();
  for (const file of files) {
    const isAlone = isolate || OWN_PROCESS.test(readFileSync(file, 'utf8'));
    const key = isAlone ? file : `${suiteOf(file)} ${folderOf(file)}`;
    let group = latest.get(key);
    if (group === undefined || group.length === FILES_MAX[suiteOf(file)]) {
      group = [];
      groups.push(group);
      latest.set(key, group);
    }
    group.push(file);
  }
  return groups.map((group) => ({ name: nameOf(group), files: group }));
}

function folderOf(file: string): string {
  return FOLDER.exec(file)?.[0] ?? dirname(file);
}

function nameOf(files: readonly string[]): string {
  const names = files.map((file) => basename(file).replace(/(?:\.long)?\.test\.ts$/, ''));
  return `${[...new Set(files.map(folderOf))]}: ${files.length > FILES_MAX.e2e ? `${files.length} files` : names.join(', ')}`;
}
