import { readdir } from 'node:fs/promises';
import { basename, dirname, extname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TraceHeader } from '../kernel/index.ts';
import {
  type Protocol,
  parseScenario,
  protocolTrial,
  STORE,
  settingOf,
  storeTrial,
  type Trial,
  type YearScenario,
} from '../lab/scenarios/index.ts';
import { asksSomething } from '../runtimes/check/index.ts';
import type { FaultKind } from '../runtimes/sim/index.ts';
import { tracedProtocol as ofTrace } from '../studio/loader.ts';
import { UsageError } from './command.ts';
import { readBytes, readLimited, SCRIPT_BYTES_MAX } from './files.ts';
import { importModule, locate } from './import-module.ts';
import { nearest } from './nearest.ts';
import { isModule, protocolNamed } from './protocol-named.ts';

const SHIPPED = fileURLToPath(new URL('../../scenarios/', import.meta.url));

/**
 * Loads what SCENARIO names: a scenario file, a module with a protocol, or a scenario that is shipped.
 * @param without  kinds of fault that do not happen in it
 */
export async function loadTrial(given: string, without: readonly FaultKind[]): Promise<Trial | YearScenario> {
  const load = async (path: string): Promise<Protocol> => {
    const protocol = asking(await protocolNamed(path));
    return { ...protocol, without: [...protocol.without, ...without] };
  };
  if (isModule(given)) {
    const protocol = await load(given);
    return protocolTrial(protocol, protocol.scenario === null ? null : settingOf(protocol.scenario, given));
  }
  const file = isShipped(given) ? await shipped(given) : locate(given);
  const scenario = parseScenario(
    String(await readBytes(file, `the scenario ${given}`, UsageError, SCRIPT_BYTES_MAX)),
    given,
  );
  switch (scenario.system) {
    case 'store':
      return storeTrial(scenario, { without });
    case 'year':
      return scenario;
    case 'module':
      return protocolTrial(await load(resolve(dirname(file), scenario.module)), scenario);
    default:
      return scenario satisfies never;
  }
}

export async function tracedProtocol(header: TraceHeader): Promise<Protocol> {
  const { subject } = header;
  if (subject !== STORE && !isModule(subject)) {
    throw new UsageError(`the trace is of '${subject}', which is no module: it cannot be run again without its nodes`);
  }
  const protocol = await ofTrace(header, {
    module: importModule,
    text: (name) => readLimited(name, SCRIPT_BYTES_MAX).then(String),
  });
  return protocol();
}

/** A bare name that is no protocol's means a scenario that comes with this program. */
export function isShipped(given: string): boolean {
  return !isModule(given) && extname(given) === '' && !given.includes('/');
}

/** Returns the file of a scenario that comes with this program. */
async function shipped(name: string): Promise<string> {
  const names = (await readdir(SHIPPED)).map((file) => basename(file, '.jsonc'));
  if (names.includes(name)) return resolve(SHIPPED, `${name}.jsonc`);
  const close = nearest(name, names);
  const hint = close === null ? `there are ${names.join(', ')}` : `did you mean ${close}?`;
  throw new UsageError(`no scenario called ${name} is shipped: ${hint}; a file of your own is written as ./${name}`);
}

/** Refuses a protocol of which nothing is asked: that it holds would mean nothing. */
function asking(protocol: Protocol): Protocol {
  if (Object.keys(protocol.judges).length > 0 || asksSomething(protocol.spec)) return protocol;
  throw new UsageError(
    `${protocol.name}: nothing was asked: export what must hold, as in \`export const spec = { invariants: { … } }\``,
  );
}
