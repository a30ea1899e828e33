import { SUBJECT } from '../../protocols/entry.ts';
import { STORE } from '../../store/verification/scenarios/system.ts';
import { embeddedFiles, isEmbedded } from '../run-link.ts';
import { parseSource, type ServedSource, type SourceFile } from './file.ts';

/**
 * Loads the source of a run's protocol and of the modules that it imports, nearest first. The list is empty if the
 * source is not available.
 * @param subject  the protocol's name in the header of the run's trace
 * @param read  returns the source of the module at an address of the site, or null if the site does not have it
 */
export async function loadSources(
  subject: string,
  read: (address: string) => Promise<ServedSource | null>,
): Promise<readonly SourceFile[]> {
  if (isEmbedded(subject))
    return (await embeddedFiles(subject))
      .toReversed()
      .map(([file, code]) => parseSource(file.slice('own/'.length), code, code));
  const files: SourceFile[] = [];
  let addresses = [addressOf(subject)];
  const seen = new Set(addresses);
  while (addresses.length > 0) {
    const sources = (await Promise.all(addresses.map(read))).filter((source) => source !== null);
    files.push(...sources.map(({ name, text, script }) => parseSource(name, text, script)));
    addresses = [...new Set(sources.flatMap(({ imports }) => imports))].filter((address) => !seen.has(address));
    for (const address of addresses) seen.add(address);
  }
  return files;
}

function addressOf(subject: string): string {
  if (subject === STORE) return 'src/store/verification/scenarios/system.js';
  const [, entry, file = 'index'] = SUBJECT.exec(subject) ?? [];
  return entry === undefined ? subject : `src/protocols/${entry}/${file}.js`;
}
