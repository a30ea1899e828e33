import {
  type Call,
  type CallsQuestion,
  type GeneralsQuestion,
  isEndless,
  isPatient,
  OPERATIONS,
  REPORTS,
  type Report,
  SEMANTICS,
} from './question.ts';
import { entries, flag, list, object, oneOf, optional, QuestionError, text, whole } from './readers.ts';

const CALLS_MAX = 20;
const ASKS = optional(oneOf('values', 'outcomes', 'generals'), 'values');

const readGenerals = object({
  asks: oneOf('generals'),
  title: optional(text, 'Two generals'),
  messages: whole(0, 7),
  lossesMax: optional(whole(0, 7), null),
});

const readCalls = object({
  asks: ASKS,
  title: optional(text, 'A question'),
  semantics: oneOf(...SEMANTICS),
  retries: optional(whole(0, 10), null),
  deadline: optional(flag, false),
  acknowledges: optional(flag, false),
  initially: optional(entries(text), []),
  program: list(
    object({
      put: optional(text, null),
      get: optional(text, null),
      remove: optional(text, null),
      increment: optional(text, null),
      value: optional(text, null),
      times: optional(whole(1, CALLS_MAX), 1),
      reported: optional(readReports, null),
    }),
  ),
  server: object({
    cache: optional(oneOf('none', 'memory', 'disk'), null),
    store: optional(oneOf('memory', 'disk'), 'disk'),
    crashes: optional(whole(0, 3), 0),
    incarnations: optional(flag, false),
    fails: optional(flag, false),
    gets: optional(oneOf('cached', 'current'), 'cached'),
  }),
  network: object({
    order: optional(oneOf('any', 'fifo'), 'any'),
    loses: optional(flag, true),
    duplicates: optional(flag, true),
    deliveriesMax: optional(whole(1, 63), null),
  }),
});

function readReports(written: unknown, field: string): readonly Report[] {
  if (Array.isArray(written)) return list(oneOf(...REPORTS))(written, field);
  const report = oneOf(...REPORTS, 'any')(written, field);
  return report === 'any' ? REPORTS : [report];
}

type Written = ReturnType<typeof readCalls>;

/** Default location of the reply cache for each semantics. */
const CACHE = {
  maybe: 'none',
  atLeastOnce: 'none',
  atMostOnce: 'memory',
  atMostTwice: 'memory',
  exactlyOnce: 'disk',
} as const;

/** Validates a question's parsed JSON and fills in defaults. Throws `QuestionError`. */
export function readQuestion(written: unknown): CallsQuestion | GeneralsQuestion {
  if (readAsks(written) === 'generals') {
    const { lossesMax, ...question } = readGenerals(written, '');
    const { messages } = question;
    refuseIf(lossesMax !== null && lossesMax > messages, 'lossesMax', `is at most ${messages}, as many as are sent`);
    return { ...question, lossesMax: lossesMax ?? messages };
  }
  const read = readCalls(written, '');
  const { semantics, deadline } = read;
  const question = {
    ...read,
    asks: read.asks === 'outcomes' ? read.asks : ('values' as const),
    retries: read.retries ?? (semantics === 'maybe' ? 0 : 1),
    program: read.program.flatMap((step, index) => callsOf(step, `program[${index}]`, read)),
    server: { ...read.server, cache: read.server.cache ?? CACHE[semantics] },
  };
  const { program, retries, server } = question;
  const reads = program.some(({ type }) => type === 'get');
  refuseIf(semantics === 'maybe' && retries > 0, 'retries', 'is 0 or left out with "maybe", which sends once');
  refuseIf(deadline && !isPatient(read), 'deadline', `does not go with "${semantics}", which gives up by itself`);
  refuseIf(program.length > CALLS_MAX, 'program', `has at most ${CALLS_MAX} calls: got ${program.length}`);
  refuseIf(question.asks === 'values' && !reads, 'program', 'reads nothing: end it with { "get": KEY }');
  refuseIf(semantics === 'atMostTwice' && server.cache === 'none', 'server.cache', 'has to count copies: leave it out');
  refuseIf(isEndless(question), 'network.deliveriesMax', 'is missing: there is no end of duplicates that count');
  return question;
}

/** Reads `asks` on its own, because it decides which other fields are known. */
function readAsks(written: unknown): Written['asks'] {
  const fields = new Map(entries((value) => value)(written, ''));
  if (!fields.has('asks')) {
    for (const name of fields.keys()) refuseIf(/^a[sk]{1,4}$/i.test(name), name, 'is not known: did you mean asks?');
    for (const name of ['messages', 'lossesMax'])
      refuseIf(fields.has(name) && !fields.has('program'), name, 'requires "asks": "generals"');
  }
  return ASKS(fields.get('asks'), 'asks');
}

/** Expands a program step into `times` calls. */
function callsOf(step: Written['program'][number], field: string, { asks, semantics, deadline }: Written): Call[] {
  const [type = 'get', ...more] = OPERATIONS.filter((name) => step[name] !== null);
  const key = step[type];
  if (key === null || more.length > 0) {
    throw new QuestionError(field, `names one operation of ${OPERATIONS.join(', ')} and its key, as in { "get": "k" }`);
  }
  refuseIf(type === 'put' && step.value === null, `${field}.value`, 'is missing: write what it puts');
  refuseIf(type !== 'put' && step.value !== null, `${field}.value`, 'goes with a put only: leave it out');
  const unsaid = asks === 'outcomes' ? REPORTS : type === 'get' ? (['success', 'noKey'] as const) : [];
  const reported = step.reported ?? unsaid;
  const isWaited = isPatient({ semantics }) && !deadline && reported !== REPORTS && reported.includes('timeout');
  const at = `${field}.reported`;
  refuseIf(asks === 'outcomes' && step.reported !== null, at, 'is what is asked for: leave it out');
  refuseIf(reported.length === 0, at, `is missing: write what it reported, one of ${REPORTS.join(', ')} or any`);
  refuseIf(isWaited, at, 'is no timeout, as the client waits for an answer: "deadline": true lets it give up');
  const call: Call = { type, key, value: step.value ?? '', reported };
  return Array.from({ length: step.times }, () => call);
}

function refuseIf(isWrong: boolean, field: string, why: string): void {
  if (isWrong) throw new QuestionError(field, why);
}
