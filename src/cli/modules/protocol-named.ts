import type { Spec } from '../../kernel/spec.ts';
import { largerProtocolOf, type Protocol } from '../../lab/scenarios/protocol.ts';
import { UsageError } from '../command.ts';
import { entryFile } from './catalogue.ts';
import { importModule } from './import-module.ts';

/**
 * Loads a user's protocol or a built-in one for `sim` and `run`. These use the protocol's larger configuration, if it
 * has one, instead of the small one meant for exhaustive model checking.
 */
export async function protocolNamed(subject: string): Promise<Protocol<Spec>> {
  if (!isModule(subject)) {
    throw new UsageError(`'${subject}' is neither a module (.ts, .js) nor listed by 'coterie protocols'`);
  }
  const [name = ''] = subject.split('/');
  const isVariant = name !== subject && entryFile(subject) !== null;
  const entry = isVariant ? await importModule(name) : null;
  return largerProtocolOf(await importModule(subject), entry, subject);
}

export function isModule(path: string): boolean {
  return entryFile(path) !== null || /\.[cm]?[jt]s$/.test(path);
}
