import type { OperationResult } from '../../../store/client/kv/results.ts';
import { type Command, CommandFailure, EXIT } from '../../command.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { readBytes, SCRIPT_BYTES_MAX } from '../../input/files.ts';
import { exactText } from '../../input/text-input.ts';
import { parseTxn, TXN_SCRIPT_HELP } from '../../input/txn-script.ts';
import { dataLine } from '../../output/escaped-output.ts';
import { toJsonLine, txnToJson } from '../../output/json.ts';

export const txn: Command = {
  name: 'txn',
  summary: 'Execute a transaction read from stdin or a file',
  arguments: [],
  flags: { file: { value: 'FILE', help: 'Read the transaction from FILE instead of stdin' }, ...DATA_FLAGS },
  notes: `
${TXN_SCRIPT_HELP}

Prints which branch was executed, and the result of each of its operations.

Example:

  printf 'if version lock = 0\\nthen put lock me\\nelse get lock\\n' | $0 txn
`,
  async run(given, terminal) {
    const file = given.text('file');
    const script = parseTxn(
      file === undefined
        ? await terminal.input(SCRIPT_BYTES_MAX)
        : exactText(await readBytes(file, 'the transaction', CommandFailure, SCRIPT_BYTES_MAX), `'${file}'`),
      file,
    );
    const result = await withNamespace(given, terminal, (store) => store.commit(script));
    if (given.has('json')) {
      await terminal.write(toJsonLine(txnToJson(result)));
    } else {
      await terminal.write(`${result.succeeded ? 'then' : 'else'}, at revision ${result.revision}\n`);
      for (const fields of result.results.flatMap(linesOf)) await terminal.write(dataLine(terminal, fields));
    }
    return EXIT.ok;
  },
};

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
