import { formatTrace, type Trace } from '../kernel/traces/trace.ts';
import { positionAfterStep, stepNumberAt } from '../lab/scenarios/step-numbers.ts';
import type { Run } from './runs/run.ts';

/** The contents of a studio URL's fragment: everything needed to reproduce a run and open it at the same step. */
export interface RunLink {
  /**
   * What to run: a catalogue entry such as `paxos/mistake`, a built-in scenario such as `leader-crash.jsonc`, the URL
   * of a module or trace on the same site, or an embedded module (see `embedModule`). Null if the link has only a
   * `trace`, or is to the home page.
   */
  readonly run: string | null;
  /** The simulator seed, or null for a run that is stepped manually or loaded from a trace. */
  readonly seed: number | null;
  /** The events that the user chose by hand, to replay after opening the run. */
  readonly edits: readonly LinkedEdit[];
  /** The edits of every branch, oldest first, if the run has more than one. `edits` then selects one of them. */
  readonly branches: readonly (readonly LinkedEdit[])[];
  /** The index of the branch that is compared with the current one. */
  readonly compare: number | null;
  /** The number of the step to show, as the CLI counts. If this and `at` are null, `goToLinked` picks the step. */
  readonly step: number | null;
  /** The position to show, in lines of the trace. Only older links, and links to a part of a step, have it. */
  readonly at: number | null;
  /** The selected node. */
  readonly node: string | null;
  /** The text of the step filter. */
  readonly only: string | null;
  /** The text of a trace embedded in the link. */
  readonly trace: string | null;
}

export const NO_LINK: RunLink = {
  run: null,
  seed: null,
  edits: [],
  branches: [],
  compare: null,
  step: null,
  at: null,
  node: null,
  only: null,
  trace: null,
};

/** The fields of a link that say what the user has done in a run, and where the user is. */
export type LinkedPlace = Omit<RunLink, 'run' | 'seed' | 'trace'>;

/** Maximum length of a shared link. Longer URLs tend to be truncated in transit. */
const LINK_MAX = 30_000;

/**
 * An event that the user chose, by `Choice.name`, and the step after which it was chosen. `at` is null if the event
 * directly follows the previous one in the link.
 */
export interface LinkedEdit {
  readonly at: number | null;
  readonly name: string;
}

/**
 * Returns the URL fragment for the current step of a run, or null if it would exceed `LINK_MAX`.
 * @param opened  the link that opened the run, updated with the current selection
 * @param subject  the protocol name to write into an embedded trace, which the recipient must be able to load
 */
export async function linkTo(
  run: Run,
  opened: RunLink,
  subject: string = run.branch.trace.header.subject,
): Promise<string | null> {
  const { header, steps } = (run.branches[0] ?? run.branch).trace;
  const isFile = opened.run?.endsWith('.trace') === true;
  const trace = isFile ? formatTrace({ header: { ...header, subject }, steps }) : opened.trace;
  const link = await formatLink({
    ...opened,
    run: isFile ? null : opened.run,
    trace,
    ...linkedBranches(run),
  });
  return link.length > LINK_MAX ? null : link;
}

/** Like `linkTo`, for a link that embeds all the steps of a branch. */
export async function linkToTrace(
  trace: Trace,
  at: number,
  selection: Pick<RunLink, 'node' | 'only'>,
): Promise<string | null> {
  const link = await formatLink({ ...NO_LINK, ...selection, trace: formatTrace(trace), ...linkedPosition(trace, at) });
  return link.length > LINK_MAX ? null : link;
}

/** Returns the fields of a link that rebuild all branches of a run, and name its current step. */
export function linkedBranches({ branches, branch, at }: Run): Pick<RunLink, 'edits' | 'branches' | 'step' | 'at'> {
  return {
    edits: [...branch.edits],
    branches: branches.length === 1 ? [] : branches.map(({ edits }) => [...edits]),
    ...linkedPosition(branch.trace, at),
  };
}

/** Returns the fields of a link that name a position in a trace. */
export function linkedPosition(trace: Trace, at: number): Pick<RunLink, 'step' | 'at'> {
  const step = stepNumberAt(trace, at);
  return positionAfterStep(trace, step) === at ? { step, at: null } : { step: null, at };
}

/** @param hash  a URL fragment, including the leading `#` */
export async function parseLink(hash: string): Promise<RunLink> {
  const fields = new Map(
    hash
      .slice(1)
      .split('&')
      .map((field) => [field.split('=', 1)[0] ?? '', field.slice(field.indexOf('=') + 1)]),
  );
  const text = (name: string): string | null => {
    const value = fields.get(name);
    return value === undefined ? null : unescaped(value);
  };
  const number = (name: string): number | null => {
    const value = fields.get(name);
    if (value === undefined) return null;
    if (value === '' || Number.isNaN(Number(value))) throw damagedLink(`${name} must be a number (got '${value}')`);
    return Number(value);
  };
  const packed = fields.get('trace');
  return {
    run: text('run'),
    seed: number('seed'),
    edits: parseEdits(fields.get('edits') ?? ''),
    branches: fields.get('branches')?.split(';').map(parseEdits) ?? [],
    compare: number('compare'),
    step: number('step'),
    at: number('at'),
    node: text('node'),
    only: text('only'),
    trace: packed === undefined ? null : await unpacked(packed),
  };
}

export async function formatLink({ edits, branches, trace, ...plain }: RunLink): Promise<string> {
  const fields = Object.entries(plain).flatMap(([name, value]) => {
    return value === null ? [] : [`${name}=${readable(encodeURIComponent(value))}`];
  });
  if (edits.length > 0) fields.push(`edits=${formatEdits(edits)}`);
  if (branches.length > 0) fields.push(`branches=${branches.map(formatEdits).join(';')}`);
  if (trace !== null) fields.push(`trace=${await packed(trace)}`);
  return `#${fields.join('&')}`;
}

/**
 * Formats edits as `431:lose:a.17,deliver:b.4`: the first choice was made after step 431, and the second directly after
 * the first.
 */
export function formatEdits(edits: readonly LinkedEdit[]): string {
  return edits
    .map(({ at, name }, index) => {
      // The step number is omitted if an edit directly follows the previous edit. That cannot be assumed after `on:N`
      // (N random actions) or `start:N` (the choice of an initial state), so there the number is written.
      const isNext = index > 0 && !/^(?:on|start):/.test(edits[index - 1]?.name ?? '');
      return `${isNext || at === null ? '' : `${at}:`}${readable(encodeURIComponent(name))}`;
    })
    .join(',');
}

export function parseEdits(text: string): readonly LinkedEdit[] {
  return text
    .split(',')
    .filter((edit) => edit !== '')
    .map((edit) => {
      const [, at, name = ''] = /^(?:(\d+):)?(.*)$/.exec(edit) ?? [];
      return { at: at === undefined ? null : Number(at), name: unescaped(name) };
    });
}

function damagedLink(what: string, cause?: unknown): Error {
  return new Error(`The link is damaged or incomplete: ${what}. Copy the whole link again.`, { cause });
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    throw damagedLink(`'${text}' has an invalid % escape`, error);
  }
}

/** Unescapes the characters that are safe in a fragment field, to keep links readable. */
function readable(encoded: string): string {
  return encoded.replaceAll(/%(?:3A|2F|2B|3D|40)/g, decodeURIComponent);
}

const EMBEDDED_PREFIX = 'code:';
/** Matches the quoted specifier of a relative import. */
const IMPORTED = /(?<=\b(?:from|import)\s*\(?\s*)(['"])\.\.?\/[^'"\n]*\1/g;

/**
 * Returns whether `run`, a link's `run=` value, contains a module's source code (see `embedModule`) instead of naming a
 * module.
 */
export function isEmbedded(run: string): boolean {
  return run.startsWith(EMBEDDED_PREFIX);
}

/** Returns the name to display for a link's `run=` value. */
export function titleOf(run: string): string {
  return isEmbedded(run) ? (run.split(':')[1] ?? '') : run.replace(/^own\/|\/mistake$|\.js$/g, '');
}

/**
 * Packs the source of a user's module, and of the user's other modules that it imports, into a value for a link's
 * `run=` parameter. Throws on circular imports.
 * @param address  the module's path on the site, such as `own/lock.js`
 * @param read  fetches a file from the site
 */
export async function embedModule(address: string, read: (address: string) => Promise<string>): Promise<string> {
  const files = new Map<string, string>(); // each module comes after the modules that it imports
  const add = async (file: string, importers: readonly string[]): Promise<void> => {
    if (!file.startsWith('own/') || files.has(file)) return;
    if (importers.includes(file))
      throw new Error(
        `${titleOf(file)} has circular imports, which cannot be embedded in a link. Send the files instead.`,
      );
    const code = await read(file);
    for (const [quoted] of code.matchAll(IMPORTED)) await add(importedBy(file, quoted), [...importers, file]);
    files.set(file, code);
  };
  await add(address, []);
  return `${EMBEDDED_PREFIX}${address.replace(/^.*\/|\.js$/g, '')}:${await packed(JSON.stringify([...files]))}`;
}

/** Returns the modules that are embedded in a link's `run=` value. Each comes after the modules that it imports. */
export async function embeddedFiles(run: string): Promise<readonly (readonly [address: string, code: string])[]> {
  return JSON.parse(await unpacked(run.slice(run.indexOf(':', EMBEDDED_PREFIX.length) + 1)));
}

/** Returns a `data:` URL that imports an embedded module. Imports that are not embedded resolve against `base`. */
export async function embeddedModuleUrl(run: string, base: string): Promise<string> {
  const files = await embeddedFiles(run);
  const addresses = new Map<string, string>();
  for (const [file, code] of files) {
    const linked = code.replaceAll(IMPORTED, (quoted) => {
      const other = importedBy(file, quoted);
      return JSON.stringify(addresses.get(other) ?? base + other);
    });
    addresses.set(file, `data:text/javascript,${encodeURIComponent(linked)}`);
  }
  return [...addresses.values()].at(-1) ?? '';
}

function importedBy(file: string, quoted: string): string {
  return new URL(quoted.slice(1, -1), `http://site/${file}`).pathname.slice(1);
}

async function packed(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

async function unpacked(text: string): Promise<string> {
  const base64 = text.replaceAll('-', '+').replaceAll('_', '/');
  try {
    const bytes = Uint8Array.from(atob(base64), (each) => each.charCodeAt(0));
    return await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate-raw'))).text();
  } catch (error) {
    throw damagedLink('the trace or code in it cannot be decompressed', error);
  }
}
