import { hasWindowsShell } from '../../../runtimes/host/shell/words.ts';
import { isUnbounded } from '../../../store/api/span.ts';
import type { Txn } from '../../../store/client/kv/operations.ts';
import type { OperationResult, TxnResult } from '../../../store/client/kv/results.ts';
import type { Selection } from '../../../store/client/kv/selection.ts';
import { type Command, CommandFailure, EXIT } from '../../command.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { readBytes, SCRIPT_BYTES_MAX } from '../../input/files.ts';
import { exactText } from '../../input/text-input.ts';
import { parseTxn, TXN_SCRIPT_HELP } from '../../input/txn-script.ts';
import { dataLine } from '../../output/escaped-output.ts';
import { warnOfBypassedIndexes } from '../../output/index-warnings.ts';
import { toJsonPieces, txnToJson } from '../../output/json.ts';
import { writePieces } from '../../output/pieces.ts';

const EXAMPLE_INPUT = hasWindowsShell()
  ? 'cmd /c "echo if version lock = 0&echo then put lock me&echo else get lock"'
  : "printf 'if version lock = 0\\nthen put lock me\\nelse get lock\\n'";

export const txn: Command = {
  name: 'txn',
  summary: 'Execute a transaction read from stdin or a file',
  arguments: [],
  flags: { file: { value: 'FILE', help: 'Read the transaction from FILE instead of stdin' }, ...DATA_FLAGS },
  notes: `
${TXN_SCRIPT_HELP}

Prints which branch was executed, and the result of each of its operations. Like 'put' and 'del', it warns if
it bypasses the indexes of a collection.

Example:

  ${EXAMPLE_INPUT} | $0 txn
`,
  async run(given, terminal) {
    const file = given.text('file');
    const script = parseTxn(
      file === undefined
        ? await terminal.input(SCRIPT_BYTES_MAX)
        : exactText(await readBytes(file, 'the transaction', CommandFailure, SCRIPT_BYTES_MAX), `'${file}'`),
      file,
    );
    const result = await withNamespace(given, terminal, async (store) => {
      const committed = await store.commit(script);
      await warnOfBypassedIndexes(given, terminal, store, writtenKeys(script, committed));
      return committed;
    });
    if (given.has('json')) {
      await writePieces(terminal, toJsonPieces(txnToJson(result)));
    } else {
      await terminal.write(`${result.succeeded ? 'then' : 'else'}, at revision ${result.revision}\n`);
      for (const fields of result.results.flatMap(linesOf)) await terminal.write(dataLine(terminal, fields));
    }
    return EXIT.ok;
  },
};

function writtenKeys({ success = [], failure = [] }: Txn, { succeeded, results }: TxnResult): Selection[] {
  return (succeeded ? success : failure).flatMap((operation, at): Selection[] => {
    const result = results[at];
    if (operation.type === 'put') return [{ key: operation.key }];
    if (operation.type !== 'delete' || result?.type !== 'delete' || result.deleted === 0) return [];
    const { key, end } = operation;
    if (end.length === 0) return [{ key }];
    return [isUnbounded(end) ? { from: key } : { from: key, to: end }];
  });
}

/** Returns the output lines for an operation's result, each as a list of fields. */
function linesOf(result: OperationResult): Uint8Array[][] {
  switch (result.type) {
    case 'get':
      return result.kvs.map(({ key, value }) => [key, value]);
    case 'put':
      return [[Buffer.from('put')]];
    case 'delete':
      return [[Buffer.from(`deleted ${result.deleted}`)]];
    case 'txn':
      return result.results.flatMap(linesOf);
    default:
      return result satisfies never;
  }
}
