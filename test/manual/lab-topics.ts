import { read } from './pages.ts';

/** A row of the table of topics on the lab's start page. */
export interface Topic {
  readonly name: string;
  /** Below `src/`. */
  readonly folders: readonly string[];
  /** One command, or a server's command and then its client's. */
  readonly commands: readonly string[];
  /** The exit code of the last command, which is 1 if it finds a bug. */
  readonly exitCode: number;
}

export function labTopics(): Topic[] {
  const codeIn = (cell: string): string[] => Array.from(cell.matchAll(/`(.*?)`/g), ([, code = '']) => code);
  const rows = read('docs/start/lab.md').matchAll(/^\| ([^|]+) \| ([^|]+) \| (`coterie [^|]+) \|$/gm);
  return Array.from(rows, ([, name = '', folders = '', commands = '']) => ({
    name,
    folders: codeIn(folders),
    commands: codeIn(commands),
    exitCode: /--mistake|naive/.test(commands) ? 1 : 0,
  }));
}
