/**
 * Guesses which lines of a solution handle a step. The solution runs in another process and may be in any language, so
 * this goes by the names that the skeletons use, and by indentation.
 */
import type { ProcessStep } from '../../kernel/traces/trace.ts';
import { APP } from '../../lab/course/lab.ts';
import type { SourceFile } from '../source/file.ts';
import type { ExecutedMethod, StepSource } from '../source/handler.ts';

/** A line, with the lines below it that are indented further. `start` and `end` are indexes, and `end` is exclusive. */
interface Block {
  readonly file: SourceFile;
  readonly lines: readonly string[];
  readonly start: number;
  readonly end: number;
}

const ENTRIES = { start: 'start', recover: 'start', message: 'message', timer: 'timer' } as const;

/** Returns the candidates, most specific first, or null if there is none. */
export function sourceOfLabStep(files: readonly SourceFile[], role: string, step: ProcessStep): StepSource | null {
  const { event, error = '' } = step;
  const whole = files
    .filter(({ name }) => !/^coterie[./]/.test(name))
    .map((file): Block => {
      const lines = file.text.split('\n');
      return { file, lines, start: 0, end: lines.length };
    });
  const own = blocksOfRole(whole, role);
  const others = rolesIn(whole)
    .filter((other) => other !== role)
    .flatMap((other) => blocksOfRole(whole, other));
  const isElsewhere = ({ file, start }: Block): boolean =>
    !others.some((other) => other.file === file && other.start <= start && start < other.end);
  // Code outside the role's own block, such as a base class or a helper, counts unless it belongs to another role.
  const find = (pattern: RegExp): Block[] => [
    ...blocksIn(own, pattern),
    ...blocksIn(whole, pattern).filter(isElsewhere),
  ];
  const type = event.type === 'message' ? event.message.type : event.type === 'timer' ? String(event.timer) : null;
  const entries = find(definitionOf(ENTRIES[event.type]));
  // Servers test the type of a request too, when they execute it, so only a branch in the role's own code counts.
  const isRequest = event.type === 'message' && event.from === APP;
  const branches = (name: string): Block[] =>
    isRequest
      ? [...blocksIn(own, branchOf(name)), ...find(definitionOf('request')), ...find(branchOf(APP))]
      : find(branchOf(name));
  const specific = type === null ? [] : [...find(definitionOf(type)), ...branches(type)];
  const blocks = [...thrownAt(whole, error), ...specific, ...entries];
  const methods = blocks
    .filter(
      (block, index) => blocks.findIndex(({ file, start }) => file === block.file && start === block.start) === index,
    )
    .map(toMethod);
  const [handler] = methods;
  return handler === undefined ? null : { methods, handler };
}

function toMethod({ file, lines, start, end }: Block): ExecutedMethod {
  const label = `${start + 1}: ${lines[start]?.trim()}`;
  const numbers = Array.from({ length: end - start }, (_, index) => start + index + 1);
  return { label, file, depth: 0, lines: numbers, isOverride: false };
}

/**
 * Returns the roles in `serve(client=Client)`, `serve({ client, server: replica })`, Go's `Roles{"client": &Client{}}` or
 * Java's `Map.of("client", Client.class)`, each with the name of its code.
 */
function servedIn(whole: readonly Block[]): (readonly [role: string, name: string])[] {
  return whole.flatMap(({ file }) => {
    const [, listed = ''] = /^\s*serve\(([^)]*)\)/m.exec(file.text) ?? [];
    const found = /\.(?:go|java)$/.test(file.name)
      ? file.text.matchAll(/"([\w-]+)"(?::\s*&|,\s*(?=[\w.]+\.class\b))(?:\w+\.)*?(\w+)(?:\{|\.class)/g)
      : listed.matchAll(/([\w-]+)['"]?(?:\s*[=:]\s*(\w+))?/g);
    return Array.from(found, ([, role = '', name = role]) => [role, name] as const);
  });
}

function rolesIn(whole: readonly Block[]): string[] {
  return servedIn(whole).map(([role]) => role);
}

/** In Go, the code of a role is the methods of its struct. */
function blocksOfRole(whole: readonly Block[], role: string): Block[] {
  const [, name] = servedIn(whole).find(([served]) => served === role) ?? [];
  const declarations = String.raw`(?:export )?(?:const|function) |\s*(?:\w+ )*class |func \(\w+ \*`;
  return name === undefined ? [] : blocksIn(whole, new RegExp(`^(?:${declarations})${name}\\b`));
}

/** Matches `append_entries`, `appendEntries` and `AppendEntries`, in a pattern that ignores case. */
function inAnyCase(type: string): string {
  return type.replaceAll(/[^a-z\d]/gi, '').replaceAll(/./g, '$&_?');
}

/** Matches the definition of `on_append_entries`, `onAppendEntries` or `handleAppendEntries`, but not a call. */
function definitionOf(type: string): RegExp {
  const name = `_?(?:on|handle)_?${inAnyCase(type)}`;
  const keywords = String.raw`(?:export )?(?:def|function) |func (?:\([^)]*\) )?|(?:\w+ )*(?:void|boolean) `;
  return new RegExp(`^\\s*(?:(?:${keywords})${name}\\(|(?:private |#)?${name}(?:\\(.*\\{$|: ))`, 'i');
}

/** Matches `case 'vote'`, an `if` or `elif` that compares with `'vote'`, and a test for the type `Vote` in Go or Java. */
function branchOf(type: string): RegExp {
  const quoted = `['"]${type.replaceAll(/\W/g, '\\$&')}['"]`;
  const named = String.raw`(?:\w+\.)*\b${inAnyCase(type)}\b`;
  const condition = String.raw`(?:(?:[^!=]===? *| in .*|\.equals\()${quoted}|(?:instanceof |\.\()${named})`;
  const label = String.raw`case (?:.*${quoted}|(?:[\w.]+, )*${named})`;
  return new RegExp(String.raw`^\s*(?:${label}|(?:\} )?(?:else if|elif|if)\b.*${condition})`, 'i');
}

/** Returns the line of the first frame of a stack trace that is in the solution. Java's frames name no directory. */
function thrownAt(whole: readonly Block[], error: string): Block[] {
  return [...error.matchAll(/([^\s"(]+?)(?:", line |:)(\d+)/g)]
    .flatMap(([, frame = '', line]) => {
      const path = `/${frame.replaceAll('\\', '/')}`;
      const block = whole.find(({ file }) => path.endsWith(`/${file.name}`) || file.name.endsWith(path));
      return block === undefined || Number(line) > block.end
        ? []
        : { ...block, start: Number(line) - 1, end: Number(line) };
    })
    .slice(0, 1);
}

function blocksIn(scopes: readonly Block[], pattern: RegExp): Block[] {
  return scopes.flatMap((scope) =>
    scope.lines.flatMap((line, start) =>
      start >= scope.start && start < scope.end && pattern.test(line)
        ? { ...scope, start, end: endOf(scope.lines, start) }
        : [],
    ),
  );
}

function endOf(lines: readonly string[], start: number): number {
  const indentOf = (line = ''): number => line.search(/\S/);
  const indent = indentOf(lines[start]);
  let end = start + 1;
  // Several `case` labels may share one body.
  while (/^\s*case .*:$/.test(lines[end - 1] ?? '') && /^\s*case /.test(lines[end] ?? '')) end += 1;
  for (let next = end; next < lines.length; next += 1) {
    if (indentOf(lines[next]) === -1) continue;
    if (indentOf(lines[next]) <= indent) break;
    end = next + 1;
  }
  return end;
}
