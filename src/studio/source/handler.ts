/**
 * Locates the code that handles a step. A replay says which methods ran (calls.ts), and their source says which branch
 * the event's type selects (dispatch.ts). The handler is found by following the event from `onMessage` or `onTimer`
 * through the methods that only pass it on.
 */
import type { Statement } from 'acorn';
import type { Event } from '../../kernel/process.ts';
import type { ProcessStep } from '../../kernel/traces/trace.ts';
import { withoutText } from '../../lab/source-text.ts';
import type { Scene } from '../runs/player.ts';
import { type Call, callsOf } from './calls.ts';
import { type Dispatch, dispatchOf, isBareExit, type SelectedBranch } from './dispatch.ts';
import type { SourceFile } from './file.ts';
import type { MethodSyntax, Span } from './syntax.ts';

/** A method that ran in a step. */
export interface ExecutedMethod {
  /** Such as `Acceptor.onPrepare`. */
  readonly label: string;
  readonly file: SourceFile;
  /** The number of callers between the runtime and this method. */
  readonly depth: number;
  /** The lines to highlight, counted from 1: the branches for this event, or else the whole method. */
  readonly lines: readonly number[];
  /** Whether it replaces a method of the protocol, as the methods of a buggy variant do. */
  readonly isOverride: boolean;
}

export interface StepSource {
  /** In call order, each method once. */
  readonly methods: readonly ExecutedMethod[];
  readonly handler: ExecutedMethod;
}

/** A call whose method has been found in the source. */
interface LocatedCall {
  readonly call: Call;
  readonly file: SourceFile;
  readonly syntax: MethodSyntax;
  readonly hasEvent: boolean;
  readonly dispatch: Dispatch;
  readonly callees: readonly LocatedCall[];
}

/** Returns null if `files` have no handler for the step, as when a process does not define `onStart`. */
export function sourceOfStep(files: readonly SourceFile[], before: Scene, step: ProcessStep): StepSource | null {
  const call = callsOf(before, step);
  const [root] = call === null ? [] : locate(files, call, payloadOf(step.event, call));
  if (root === undefined) return null;
  const handler = handlerBelow(root);
  const methods = new Map<MethodSyntax, ExecutedMethod>();
  const list = (located: LocatedCall, depth: number): void => {
    if (located === handler || !methods.has(located.syntax))
      methods.set(located.syntax, describe(files, located, depth));
    for (const callee of located.callees) list(callee, depth + 1);
  };
  list(root, 0);
  return { methods: [...methods.values()], handler: methods.get(handler.syntax) ?? describe(files, handler, 0) };
}

/** Returns the message, timer or record as the handler received it, which may be a copy of the one in the trace. */
function payloadOf({ type }: Event, { parameters }: Call): unknown {
  return parameters[type === 'message' ? 1 : 0];
}

/** A call without source, such as one of the kernel's, is replaced by its callees. */
function locate(files: readonly SourceFile[], call: Call, payload: unknown): LocatedCall[] {
  const callees = call.callees.flatMap((callee) => locate(files, callee, payload));
  const found = definitionOf(files, call);
  if (found === null) return callees;
  const type = typeof payload === 'object' && payload !== null && 'type' in payload ? payload.type : payload;
  const parameters = call.parameters.map((each) => (each === payload || each === type ? each : undefined));
  const hasEvent = parameters.some((each) => each !== undefined);
  return [{ call, ...found, hasEvent, dispatch: dispatchOf(found.syntax, parameters), callees }];
}

/**
 * Finds a method by its name and its class's name. Names are not unique, so among several the shortest one wins whose
 * words include those of the running function, which has lost its types and may have been reformatted.
 */
function definitionOf(
  files: readonly SourceFile[],
  { owner, name, method }: Pick<Call, 'owner' | 'name' | 'method'>,
): Pick<LocatedCall, 'file' | 'syntax'> | null {
  const className = /^class\s+(?!extends\b)([\w$]+)/.exec(String(owner.constructor))?.[1] ?? '';
  const named = files.flatMap((file) =>
    file.methods
      .filter((each) => each.name === name && each.className === className)
      .map((syntax) => ({ file, syntax })),
  );
  if (named.length < 2) return named[0] ?? null;
  // Where the build has merged modules, it has added a suffix such as `$1` to names that collided.
  const running = wordsOf(withoutText(String(method))).map((word) => word.replace(/\$\d+$/, ''));
  const [best] = named
    .map((each) => ({ ...each, words: wordsOf(codeOf(each.file, each.syntax)) }))
    .filter(({ words }) => isSubsequence(running, words))
    .sort((a, b) => a.words.length - b.words.length);
  return best ?? null;
}

function wordsOf(code: string): readonly string[] {
  return code.match(/[\w$]+/g) ?? [];
}

function isSubsequence(part: readonly string[], whole: readonly string[]): boolean {
  return whole.reduce((found, word) => (part[found] === word ? found + 1 : found), 0) === part.length;
}

/** Matches the usual names of a handler, such as `onVote`. */
const HANDLER_NAME = /^(?:on|handle)[A-Z]/;

function handlerBelow(caller: LocatedCall): LocatedCall {
  const { file, syntax, dispatch } = caller;
  const callees = caller.callees.filter(({ call }) => !call.returnsValue);
  const branches = branchesOf(caller);
  const bodies = branches.length > 0 ? branches.map(({ body }) => body) : [dispatch.common];
  const isNamedIn = (span: Span, { call }: LocatedCall): boolean => wordsOf(codeOf(file, span)).includes(call.name);
  const isInBranch = (callee: LocatedCall): boolean => branches.some((branch) => isNamedIn(branch, callee));
  const hasSameName = ({ call }: LocatedCall): boolean => call.name === syntax.name;
  const isDispatcher = (callee: LocatedCall): boolean =>
    dispatches(callee) && (hasSameName(callee) || !isInBranch(callee));
  const isOnlyCall = ({ call }: LocatedCall): boolean => bodies.some((body) => onlyCallIn(file, body) === call.name);
  // A callee that the source does not name comes from a table of handlers.
  const isDelegate = (callee: LocatedCall): boolean =>
    callee.hasEvent &&
    (branches.length === 0 || (isInBranch(callee) && bodies.every(({ length }) => length === 1))) &&
    (HANDLER_NAME.test(callee.call.name) || !isNamedIn(syntax.body, callee));
  const next = callees.findLast((each) => isDispatcher(each) || isOnlyCall(each)) ?? callees.findLast(isDelegate);
  if (next === undefined) return caller;
  // A method that was called for this type, and does not test the type again, is the handler whatever it calls.
  const isFinal = isInBranch(next) && !hasSameName(next) && next.dispatch.branches.length === 0;
  return isFinal ? next : handlerBelow(next);
}

function dispatches({ call, hasEvent, dispatch, callees }: LocatedCall): boolean {
  return !call.returnsValue && ((hasEvent && dispatch.branches.length > 0) || callees.some(dispatches));
}

/** Returns the selected branches, without those that evidently did not run because none of their calls was made. */
function branchesOf({ call, file, dispatch: { branches } }: LocatedCall): readonly SelectedBranch[] {
  const mayHaveRun = ({ body }: SelectedBranch): boolean => {
    const names = body.flatMap(
      (each) => /^(?:return\s+)?(?:this|super)\.([\w$]+)\(/.exec(codeOf(file, each))?.[1] ?? [],
    );
    return names.length === 0 || call.callees.some(({ name }) => names.includes(name));
  };
  const possible = branches.filter(mayHaveRun);
  return possible.length > 0 ? possible : branches.slice(-1);
}

const CALL = /^(?:return\s+)?(?:void\s+)?(?:[\w$]+\??\.)+([\w$]+)\(([^;]*)\);?$/;
/** Matches arguments that compute nothing, such as `from, message.term`. */
const FORWARDED = /^(?:(?!this\.)[\w$.,\s])*$/;

/** Returns the name of the method that the statements call, if they only pass the event on to it. */
function onlyCallIn(file: SourceFile, statements: readonly Statement[]): string | null {
  const [only, more] = statements.filter((each) => !isBareExit(each)).map((each) => codeOf(file, each));
  const [, name, parameters = ''] = CALL.exec(only ?? '') ?? [];
  if (name === undefined || more !== undefined) return null;
  return HANDLER_NAME.test(name) || FORWARDED.test(parameters) ? name : null;
}

function describe(files: readonly SourceFile[], located: LocatedCall, depth: number): ExecutedMethod {
  const { call, file, syntax, dispatch } = located;
  const branches = branchesOf(located);
  // What a dispatching method does before it tests the type is the same for all events, and so is left out.
  const isDispatcher = /^on(?:Message|Timer)$/.test(call.name) || dispatch.hasSwitch;
  const from = isDispatcher ? (branches[0]?.end ?? 0) : 0;
  const common = dispatch.common.filter(({ start }) => start >= from);
  const spans = [...branches, ...(dispatch.isPruned || branches.length > 0 ? common : [])];
  const lineAt = (offset: number): number => file.text.slice(0, offset).split('\n').length;
  const lines = (spans.length > 0 ? spans : [syntax]).flatMap(({ start, end }) => {
    const first = lineAt(start);
    return Array.from({ length: lineAt(end) - first + 1 }, (_, index) => first + index);
  });
  return {
    label: `${call.owner.constructor.name || '(anonymous)'}.${call.name}`,
    file,
    depth,
    lines: [...new Set(lines)].sort((a, b) => a - b),
    isOverride: isOverride(files, call),
  };
}

function isOverride(files: readonly SourceFile[], { owner: subclass, name }: Call): boolean {
  for (let owner = Object.getPrototypeOf(subclass); owner !== null; owner = Object.getPrototypeOf(owner)) {
    const method = Object.getOwnPropertyDescriptor(owner, name)?.value;
    if (method !== undefined) return definitionOf(files, { owner, name, method }) !== null;
  }
  return false;
}

function codeOf({ code }: SourceFile, { start, end }: Span): string {
  return code.slice(start, end);
}
