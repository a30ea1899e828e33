/** Reads the YAML file of etcd's `--config-file`. */

import { parse } from 'yaml';
import { errorMessage } from '../../kernel/realms.ts';
import { splitLines } from '../../kernel/text/text-file.ts';
import { decodeText, NOT_UTF8 } from '../../runtimes/host/decode-text.ts';
import { readLimited } from '../../runtimes/host/read-limited.ts';
import { EtcdConfigError } from './errors.ts';
import { FlagValues } from './flag-values.ts';
import { type FlagName, SPELLINGS, typeOf } from './flags.ts';
import { parseGoInteger } from './go-values.ts';

/** The flag for each field of the two TLS sections. */
const SECTIONS = new Map<string, Readonly<Record<string, FlagName>>>([
  [
    'client-transport-security',
    {
      'cert-file': 'cert-file',
      'key-file': 'key-file',
      'client-cert-file': 'client-cert-file',
      'client-key-file': 'client-key-file',
      'client-cert-auth': 'client-cert-auth',
      'trusted-ca-file': 'trusted-ca-file',
      'auto-tls': 'auto-tls',
      'allowed-hostname': 'client-cert-allowed-hostname',
    },
  ],
  [
    'peer-transport-security',
    {
      'cert-file': 'peer-cert-file',
      'key-file': 'peer-key-file',
      'client-cert-file': 'peer-client-cert-file',
      'client-key-file': 'peer-client-key-file',
      'client-cert-auth': 'peer-client-cert-auth',
      'trusted-ca-file': 'peer-trusted-ca-file',
      'auto-tls': 'peer-auto-tls',
      'allowed-cn': 'peer-cert-allowed-cn',
      'allowed-hostname': 'peer-cert-allowed-hostname',
      'skip-client-san-verification': 'peer-skip-client-san-verification',
    },
  ],
]);

/** Top-level fields that no flag corresponds to. */
const IGNORED_FIELDS = ['discovery-config', 'grpc-additional-server-options', 'socket-options'];

/** Maximum file size. The YAML parser needs up to several kilobytes of memory per byte of input. */
const FILE_BYTES_MAX = 64 * 2 ** 10;

/** Unknown fields only cause a warning, because etcd ignores them too. */
export async function readConfigFile(file: string): Promise<FlagValues> {
  const text = await readConfigText(file);
  const values = new FlagValues({ isFromFile: true });
  const set = (name: FlagName, spelling: string, path: string, value: unknown): void => {
    const source = `${path} in "${file}"`;
    values.set(name, { text: toFlagText(name, value, source), spelling, source });
  };
  for (const [field, value] of fieldsOf(parseYaml(text, file), `the config file "${file}"`)) {
    const section = SECTIONS.get(field);
    const name = SPELLINGS.get(field);
    if (section !== undefined) {
      for (const [inner, innerValue] of fieldsOf(value, `${field} in "${file}"`)) {
        const flag = Object.hasOwn(section, inner) ? section[inner] : undefined;
        if (flag !== undefined) set(flag, flag, `${field}.${inner}`, innerValue);
        else if (inner === 'allowed-cn')
          throw new EtcdConfigError(`${field}.${inner} in "${file}" is not supported: use allowed-hostname`);
        else values.warnings.push(`ignoring the unknown field ${field}.${inner} in "${file}"`);
      }
    } else if (IGNORED_FIELDS.includes(field)) {
      values.addObsolete(field);
      const { endpoints } = Object.fromEntries(
        field === 'discovery-config' ? fieldsOf(value, `${field} in "${file}"`) : [],
      );
      if (endpoints !== undefined) set('discovery-endpoints', 'discovery-endpoints', `${field}.endpoints`, endpoints);
    } else if (name === undefined || name === 'version' || name === 'config-file') {
      values.warnings.push(`ignoring the unknown field ${field} in "${file}"`);
    } else {
      refuseMisplaced(name, file);
      set(name, field, field, value);
    }
  }
  return values;
}

/** Scalars stay strings, because the flag decides their type: `name: 010` is not a number. */
function parseYaml(text: string, file: string): unknown {
  try {
    // The parser would not end a comment at a lone CR.
    return parse(splitLines(text).join('\n'), {
      schema: 'failsafe',
      customTags: ['null'],
      merge: true,
      uniqueKeys: false,
      mapAsMap: true,
      logLevel: 'error',
    });
  } catch (error) {
    // The rest of the message quotes the file, which may have a password.
    const [problem] = errorMessage(error).split(':\n');
    throw new EtcdConfigError(`the config file "${file}" is not valid YAML: ${problem}`);
  }
}

/** Returns the fields of a mapping that have a value. Their names are in lower case, because etcd ignores the case. */
function fieldsOf(mapping: unknown, what: string): [string, unknown][] {
  if (isUnset(mapping)) return [];
  if (!(mapping instanceof Map)) throw new EtcdConfigError(`${what} must consist of fields, such as "name: value"`);
  const spellings = new Map<string, string>();
  const fields: [string, unknown][] = [];
  for (const [spelling, value] of mapping) {
    if (isUnset(value)) continue;
    const name = String(spelling).toLowerCase();
    const earlier = spellings.get(name);
    if (earlier !== undefined) throw new EtcdConfigError(`${what} has both ${earlier} and ${spelling}: remove one`);
    spellings.set(name, spelling);
    fields.push([name, value]);
  }
  return fields;
}

function isUnset(value: unknown): boolean {
  return value === null || value === '';
}

/** Converts a field's value to the syntax of the command line. */
function toFlagText(name: FlagName, value: unknown, source: string): string {
  const type = typeOf(name);
  if (type === 'list' && Array.isArray(value) && value.every((item) => item === null || typeof item === 'string'))
    return value.join(',');
  if (typeof value !== 'string') {
    const expected = type === 'list' ? 'a single value, or a list of those' : 'a single value';
    throw new EtcdConfigError(
      `${source} must be ${expected}: got ${Array.isArray(value) ? 'a list' : 'fields or a tagged value'}`,
    );
  }
  if (type === 'string' || type === 'list') return value;
  if (type === 'boolean') return value.replace(/^(y|yes|on)$/i, 'true').replace(/^(n|no|off)$/i, 'false');
  if (type !== 'duration' && parseGoInteger(value) !== null) return value; // may be too large for a number
  const number = parseYamlNumber(value);
  if (number === null || !Number.isInteger(number)) return value;
  return `${BigInt(number)}${type === 'duration' ? 'ns' : ''}`;
}

/** Tools that generate YAML from JSON write integers with a fraction or an exponent. */
function parseYamlNumber(text: string): number | null {
  const plain = text.replaceAll('_', '');
  return parseGoInteger(plain) ?? (/^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(plain) ? Number(plain) : null);
}

/** Returns a note that says where a config file has the TLS flags that `message` mentions, or an empty string. */
export function describeFieldsOf(message: string): string {
  const mentioned = new Set(message.match(/(?<=--)[a-z-]+/g));
  const notes = [...SECTIONS].flatMap(([section, fields]) =>
    Object.entries(fields).flatMap(([field, flag]) => (mentioned.has(flag) ? `--${flag} is ${section}.${field}` : [])),
  );
  return notes.length === 0 ? '' : ` (in the config file, ${notes.join(', ')})`;
}

/** etcd silently ignores a TLS setting outside its section, which leaves a port less protected than the file says. */
function refuseMisplaced(name: FlagName, file: string): void {
  for (const [section, fields] of SECTIONS) {
    const field = Object.keys(fields).find((each) => fields[each] === name);
    if (field === undefined) continue;
    throw new EtcdConfigError(
      `${name} in "${file}" has no effect in etcd at the top level: write it as ${field} under ${section}`,
    );
  }
}

async function readConfigText(file: string): Promise<string> {
  const bytes = await readLimited(file, FILE_BYTES_MAX).catch((cause) => {
    throw new EtcdConfigError(`cannot read the config file "${file}": ${errorMessage(cause)}`, { cause });
  });
  const text = decodeText(bytes);
  if (text === null) throw new EtcdConfigError(`cannot read the config file "${file}": ${NOT_UTF8}`);
  return text;
}
