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
    .filter(({ name }) => !/^coterie\.\w+$/.test(name))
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

/** Returns the arguments of the call `serve(client=Client)` or `serve({ client, server: replica })`, as role and name. */
function servedIn(whole: readonly Block[]): (readonly [role: string, name: string])[] {
  return whole.flatMap(({ file }) => {
    const [, listed = ''] = /^\s*serve\(([^)]*)\)/m.exec(file.text) ?? [];
    return Array.from(listed.matchAll(/([\w-]+)['"]?(?:\s*[=:]\s*(\w+))?/g), ([, role = '', name = role]) => {
      return [role, name] as const;
    });
  });
}

function rolesIn(whole: readonly Block[]): string[] {
  return servedIn(whole).map(([role]) => role);
}

function blocksOfRole(whole: readonly Block[], role: string): Block[] {
  const [, name] = servedIn(whole).find(([served]) => served === role) ?? [];
  return name === undefined ? [] : blocksIn(whole, new RegExp(`^(?:export )?(?:class|const|function) ${name}\\b`));
}

/** Matches the definition of `on_append_entries`, `onAppendEntries` or `handleAppendEntries`, but not a call. */
function definitionOf(type: string): RegExp {
  const name = `_?(?:on|handle)_?${type.replaceAll(/[^a-z\d]/gi, '').replaceAll(/./g, '$&_?')}`;
  return new RegExp(`^\\s*(?:(?:export )?(?:def|function) ${name}\\(|(?:private |#)?${name}(?:\\(.*\\{$|: ))`, 'i');
}

/** Matches `case 'vote'`, and an `if` or `elif` that compares with `'vote'`. */
function branchOf(type: string): RegExp {
  const quoted = `['"]${type.replaceAll(/\W/g, '\\$&')}['"]`;
  return new RegExp(`^\\s*(?:case .*${quoted}|(?:\\} )?(?:else if|elif|if)\\b.*(?:[^!=]===? *| in .*)${quoted})`);
}

/** Returns the line of the first frame of a Python or JavaScript stack trace that is in the solution. */
function thrownAt(whole: readonly Block[], error: string): Block[] {
  return [...error.matchAll(/([^\s"(]+?)(?:", line |:)(\d+)/g)]
    .flatMap(([, path = '', line]) => {
      const block = whole.find(({ file }) => `/${path.replaceAll('\\', '/')}`.endsWith(`/${file.name}`));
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
