import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Spec } from '../../../kernel/spec.ts';
import type { Protocol } from '../../../lab/scenarios/protocol.ts';
import { protocolTrial } from '../../../lab/scenarios/trial.ts';
import type { TextFile } from '../../../protocols/entry.ts';
import { sleep } from '../../../runtimes/host/time.ts';
import { type Command, CommandFailure, EXIT, UsageError } from '../../command.ts';
import { EXEC_FLAGS } from '../../flags/exec.ts';
import { readBytes } from '../../input/files.ts';
import { exactText } from '../../input/text-input.ts';
import { CATALOGUE_FLAGS, subjectOf } from '../../modules/catalogue.ts';
import { withExternalNodes } from '../../modules/external-nodes.ts';
import { importModule } from '../../modules/import-module.ts';
import { protocolNamed } from '../../modules/protocol-named.ts';
import { requireProtocol } from '../../modules/unknown-subject.ts';
import { ProtocolProcesses } from '../../processes/protocol-processes.ts';
import { reserveEndpoints } from '../../processes/reserve-endpoints.ts';
import { SECOND_MS } from '../../values/duration.ts';

export const run: Command = {
  name: 'run',
  summary: 'Run a protocol locally, one process per node, with real sockets and disks',
  arguments: ['PROTOCOL'],
  more: 'FILE',
  flags: {
    seconds: { value: 'TIME', help: 'Stop after this time, such as 90 or 5m (default: run until Ctrl-C)' },
    data: { value: 'DIR', help: "Keep each node's data in DIR/NAME (default: a temporary directory)" },
    ...CATALOGUE_FLAGS,
    ...EXEC_FLAGS,
  },
  output: 'stream',
  notes: `
PROTOCOL is a name from the catalogue (see '$0 protocols'), or a module (.ts, .js) that exports \`nodes\`, as
for 'check' and 'sim'. Every state change is printed. Kill a node by its pid to see how the others react; it
restarts from its disk after three seconds. Some protocols take input files: map-reduce counts their words,
and chunk-store stores and fetches them.

Example:

  $0 run bully --seconds 5
`,
  run: withExternalNodes(async (given, terminal, external) => {
    requireProtocol(given);
    const subject = subjectOf(given);
    const limitMs = given.duration('seconds', { bareMs: SECOND_MS, minMs: 1, maxMs: 1_000_000 * SECOND_MS });
    const interrupted = terminal.interrupted();
    const protocol = await withFiles(external.connect(await protocolNamed(subject)), given.from(1));
    external.stop(); // each node's process starts its own instance of the program
    const kept = given.text('data');
    const directory = kept === undefined ? await mkdtemp(join(tmpdir(), 'coterie-run-')) : resolve(kept);
    using reserved = await reserveEndpoints([...protocol.nodes.keys()]);
    const system = new ProtocolProcesses(
      protocol,
      { subject, directory, endpoints: reserved.endpoints, exec: external.exec },
      terminal,
      given.has('json'),
    );
    const over = new AbortController();
    try {
      await Promise.race([interrupted, system.failure, system.start()]);
      const { operations } = protocolTrial(protocol, null).plan(1);
      const { signal } = over;
      void system.deliverInputs(operations, signal).catch(() => {}); // rejects when the run ends before all inputs are delivered
      const enough = limitMs === undefined ? [] : [sleep(limitMs, signal).catch(() => {})];
      await Promise.race([interrupted, system.failure, ...enough]);
    } finally {
      over.abort();
      await system.stop();
      if (kept === undefined) await rm(directory, { recursive: true, force: true });
    }
    return EXIT.ok;
  }),
};

/** Replaces the protocol's default input messages with ones built from the files named on the command line, if any. */
async function withFiles(protocol: Protocol<Spec>, paths: readonly string[]): Promise<Protocol<Spec>> {
  if (paths.length === 0) return protocol;
  const { fromFiles } = await importModule<{ fromFiles?: (files: readonly TextFile[]) => Protocol['inputs'] }>(
    protocol.name,
  );
  if (fromFiles === undefined) throw new UsageError(`${protocol.name} takes no input files: remove ${paths.join(' ')}`);
  const files = await Promise.all(
    paths.map(async (path) => {
      const bytes = await readBytes(path, 'the file', CommandFailure);
      exactText(bytes, `'${path}'`, UsageError);
      // A protocol may store the file's contents, so keep any byte order mark.
      return { name: path, text: bytes.toString() };
    }),
  );
  return { ...protocol, inputs: fromFiles(files) };
}
