/** `collection verify` and `collection repair`, which differ only in whether they write. */

import { printable } from '../../../kernel/text/printable.ts';
import { quotedCommand } from '../../../runtimes/host/shell/words.ts';
import { type IndexedCollection, readCollection } from '../../../store/recipes/collection/indexes/catalog.ts';
import { type CheckResult, checkIndex, type IndexFault } from '../../../store/recipes/collection/indexes/check.ts';
import type { IndexLayout } from '../../../store/recipes/collection/indexes/layout.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, UsageError } from '../../command.ts';
import { missingSlashHint } from '../../flags/collection-access.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { pluralize } from '../../output/columns.ts';
import { toJsonLine } from '../../output/json.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import type { Terminal } from '../../terminal.ts';

const FLAGS = { index: { value: 'NAME', help: 'Only this index (default: all of the collection)' }, ...DATA_FLAGS };

export const verify: Command = {
  name: 'collection verify',
  summary: "Compare a collection's indexes with its entries",
  arguments: ['PREFIX'],
  flags: FLAGS,
  notes: `
Prints one line for each fault, and one for each index. Exits with 1 if it finds a fault. It writes nothing, and
concurrent writes cause no false faults. In an index that is still building, a missing row is no fault.

The command does not know the collection's schema, and compares the indexes with the stored JSON. It also
reports indexed times that are not spelled as by toISOString(): convert them with migrate() in your program.

Example:

  $0 collection verify users/
`,
  run: (given, terminal) => check(given, terminal, false),
};

export const repair: Command = {
  name: 'collection repair',
  summary: "Bring a collection's indexes up to date after raw writes",
  arguments: ['PREFIX'],
  flags: FLAGS,
  notes: `
Deletes stale index rows and writes missing ones, while other writes go on. It changes no entry, so it only
reports duplicates, times in other spellings and values that cannot be indexed, and then exits with 1.

It never makes an index ready: that needs the schema, and so a call of build() in your program.

Example:

  $0 collection repair users/ --index email
`,
  run: (given, terminal) => check(given, terminal, true),
};

function check(given: Arguments, terminal: Terminal, isRepair: boolean): Promise<number> {
  const print = (json: object, text: string): Promise<void> => {
    terminal.progress(null);
    return terminal.write(given.has('json') ? toJsonLine(json) : `${printable(text)}\n`);
  };
  return withNamespace(given, terminal, async (store) => {
    using progress = new ProgressLine(terminal, given.has('json'));
    const collection = await readCollection(store, given.at(0));
    const hint = collection.indexes.length === 0 ? await missingSlashHint(store, collection.prefix) : null;
    if (hint !== null) throw new UsageError(hint);
    let faultsLeft = 0;
    for (const { definition } of selectedIndexes(given, collection)) {
      const index = definition.name;
      const result = await checkIndex(store, collection, index, {
        repair: isRepair,
        onFault: (fault) => print({ index, ...fault }, `${index}: ${describeFault(fault)}`),
        onProgress: ({ rows, entries }) =>
          progress.update(
            () => `${index}: read ${pluralize(rows, 'row')} and ${pluralize(entries, 'entry', 'entries')}`,
          ),
      });
      await print({ index, ...result }, `${index}: ${summary(result)}`);
      faultsLeft += result.faults - result.repaired;
    }
    return faultsLeft === 0 ? EXIT.ok : EXIT.failed;
  });
}

function selectedIndexes(given: Arguments, { prefix, indexes, error }: IndexedCollection): IndexLayout[] {
  if (error !== null) throw error;
  const live = indexes.filter(({ definition }) => definition.state !== 'dropped');
  if (live.length === 0) {
    const listing = quotedCommand(new SuggestedCommands(given).inNamespace('collection list'));
    throw new UsageError(
      `the collection '${prefix}' has no indexes: see ${listing}. For one in a namespace, pass --namespace`,
    );
  }
  const name = given.text('index');
  const selected = live.filter(({ definition }) => name === undefined || definition.name === name);
  if (selected.length > 0) return selected;
  const names = live.map(({ definition }) => definition.name).join(', ');
  throw new UsageError(`--index must be an index of '${prefix}', which has ${names}: got '${name}'`);
}

function describeFault({ key, message, isRepaired }: IndexFault): string {
  return `'${key}': ${message}${isRepaired ? ' (repaired)' : ''}`;
}

function summary({ entries, faults, repaired, state }: CheckResult): string {
  const found = faults === 0 ? 'no faults' : pluralize(faults, 'fault');
  const text = `${pluralize(entries, 'entry', 'entries')}, ${found}${repaired === 0 ? '' : `, ${repaired} repaired`}`;
  return state === 'ready' ? text : `${text}. The index is not ready: call its build() in your program`;
}
