import {
  type Call,
  type CallsQuestion,
  describeCall,
  describeReport,
  describeText,
  executionsMax,
  isPatient,
  listed,
  nameOf,
  type Observation,
  REPORTS,
} from './question.ts';
import type { CallsAnswer } from './search.ts';

/** Formats an answer as text. */
export function describeAnswer(answer: CallsAnswer): string {
  const { question, possible, states, complete } = answer;
  const parts = [question.title, describeProgram(question), describeAssumptions(question), describeVerdict(answer)];
  for (const [index, { observed, execution }] of possible.entries()) {
    parts.push(
      `${describeObserved(observed)}: a run of ${execution.length} ${execution.length === 1 ? 'step' : 'steps'}, and none is shorter`,
      numbered(execution, possible[index - 1]?.execution),
    );
  }
  const searched = complete ? 'Every run was searched' : 'The search was cut, and goes further with --states';
  return [...parts, `${searched}: ${states} distinct states.`].join('\n\n');
}

export function describeObserved(observed: readonly Observation[]): string {
  const seen = observed.map((each) => ('value' in each ? describeText(each.value) : describeReport(each.report)));
  return seen.length === 1 ? seen.join('') : `(${seen.join(', ')})`;
}

export function describeStore({ initially }: CallsQuestion): string {
  const held = initially.map(([key, value]) => `${describeText(key)} = ${describeText(value)}`);
  return held.length === 0 ? 'The store is empty.' : `At first ${listed(held, 'and')}.`;
}

function describeProgram(question: CallsQuestion): string {
  const { program } = question;
  const lines = [describeStore(question)];
  const width = Math.max(...program.map((call) => describeCall(call).length));
  for (const [index, call] of program.entries()) {
    if (program[index - 1] === call) continue;
    const times = program.filter((other) => other === call).length;
    const isOpen = call.reported === REPORTS || (call.type === 'get' && call.reported.length > 1);
    const reported = isOpen ? 'reports what?' : `reported ${listed(call.reported.map(describeReport), 'or')}`;
    lines.push(`${describeCall(call).padEnd(width)}   ${reported}${times === 1 ? '' : ` (${times} times)`}`);
  }
  return lines.map((line) => `  ${line}`).join('\n');
}

/** Lists the assumptions about client, server and network under which the answer holds. */
export function describeAssumptions(question: CallsQuestion): string {
  const { retries, deadline, acknowledges, server, network } = question;
  const most = executionsMax(question);
  const may = ['late', ...(network.loses ? ['lost'] : []), ...(network.duplicates ? ['duplicated'] : [])];
  const overtake = network.order === 'fifo' ? 'but do not' : 'and may';
  const lost = [...(server.store === 'memory' ? ['store'] : []), ...(server.cache === 'memory' ? ['answers'] : [])];
  const lines: readonly (readonly [applies: boolean, line: string])[] = [
    [isPatient(question), `The client sends a call until it is answered${deadline ? ', or it gives up' : ''}.`],
    [!isPatient(question), `The client sends a call up to ${times(retries + 1)}, and then reports timeout.`],
    [acknowledges, 'Each request says which calls are over.'],
    [most === Number.POSITIVE_INFINITY, 'The server executes every copy that arrives.'],
    [most < 3, `The server executes a call at most ${times(most)}, and repeats its answer to copies.`],
    [server.gets === 'current', 'It answers a copy of a GET with what holds then.'],
    [server.fails, 'It may report a failure, of what it did or did not do.'],
    [server.crashes === 0, 'It does not crash.'],
    [server.crashes > 0, `It may crash ${times(server.crashes)}, and loses ${listed(lost, 'and') || 'nothing'} then.`],
    [server.incarnations, 'Once restarted, it refuses requests that were meant for its earlier life.'],
    [true, `Messages may be ${listed(may, 'or')}, ${overtake} overtake one another.`],
    [network.deliveriesMax !== null, `No call is delivered more than ${times(network.deliveriesMax ?? 0)}.`],
  ];
  return lines.flatMap(([applies, line]) => (applies ? [line] : [])).join('\n');
}

function times(count: number): string {
  return count === 1 ? 'once' : count === 2 ? 'twice' : `${count} times`;
}

function describeVerdict({ question, possible, faults, complete }: CallsAnswer): string {
  const { program, asks } = question;
  const seen = possible.map(({ observed }) => describeObserved(observed));
  const all = listed(seen, 'or');
  if (!complete) return `FOUND SO FAR: ${all === '' ? 'nothing' : all}. There may be more.`;
  const [fault] = faults;
  if (fault !== undefined) {
    const reports = REPORTS.filter((report) => faults.some((each) => each.report === report)).map(describeReport);
    return `ANSWER: none, as ${nameOf(program, fault.number)} can only report ${listed(reports, 'or')}.`;
  }
  if (asks === 'outcomes') return describeTable(program, seen);
  const reads = program.filter(({ type }) => type === 'get').map(describeCall);
  return `ANSWER: ${listed(reads, 'and')} ${reads.length === 1 ? 'returns' : 'return'} ${all}. Nothing else is possible.`;
}

/** Formats the outcomes as a table for exactly two calls, and otherwise as a list. */
function describeTable(program: readonly Call[], seen: readonly string[]): string {
  const [rows, columns, ...more] = program.map(describeCall);
  if (columns === undefined || more.length > 0) {
    return ['ANSWER: if anything else is reported, a tester may call the server wrong:\n', ...seen].join('\n  ');
  }
  const row = (cells: readonly string[]): string => `  ${cells.map((cell) => cell.padEnd(9)).join(' ')}`.trimEnd();
  const verdictOf = (pair: string): string => (seen.includes(pair) ? 'can be' : 'WRONG');
  const reports = REPORTS.map(describeReport);
  const table = reports.map((one) => row([one, ...reports.map((other) => verdictOf(`(${one}, ${other})`))]));
  return `ANSWER: ${rows} reports the row, ${columns} the column; where it says WRONG, a tester may call the server so:

${[row(['', ...reports]), ...table].join('\n')}`;
}

/** Formats a run as a numbered list, omitting a long prefix shared with the previous run. */
export function numbered(steps: readonly string[], before: readonly string[] = []): string {
  const same = steps.findIndex((step, index) => step !== before[index]);
  const shared = same < 3 ? 0 : same;
  const lines = steps.map((step, index) => `${String(index + 1).padStart(5)}. ${step}`).slice(shared);
  return [...(shared === 0 ? [] : [`       … steps 1 to ${shared}: as before`]), ...lines].join('\n');
}
