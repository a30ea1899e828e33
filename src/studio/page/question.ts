/** The fields of a question file that the page uses. See docs/reference/questions.md for all fields. */
export interface Question {
  readonly title: string;
  readonly asks?: string;
  readonly semantics?: string;
  readonly deadline?: boolean;
  readonly retries?: number | undefined;
  readonly program?: readonly Call[];
  readonly server?: { readonly cache?: string | undefined };
  readonly network?: { readonly duplicates?: boolean; readonly deliveriesMax?: number } | undefined;
}

interface Call {
  readonly value?: unknown;
  readonly times?: number;
  readonly reported?: string | readonly string[];
  readonly [operation: string]: unknown;
}

export interface Choice {
  readonly field: string;
  readonly label: string;
  /** The setting's possible values, with their labels. The first is the default if the question omits the field. */
  readonly options: readonly (readonly [value: unknown, label: string])[];
}

const SEMANTICS: Choice = {
  field: 'semantics',
  label: 'Call semantics',
  options: [
    ['maybe', 'maybe'],
    ['atLeastOnce', 'at least once'],
    ['atMostOnce', 'at most once'],
    ['atMostTwice', 'at most twice'],
    ['exactlyOnce', 'exactly once'],
  ],
};

const yesOrNo = (yes: string, no: string): Choice['options'] => [
  [false, no],
  [true, yes],
];

/**
 * The settings that the user can change on the questions page: the semantics of remote calls (such as at-least-once),
 * and the faults that can occur.
 */
export const CHOICES: readonly Choice[] = [
  SEMANTICS,
  {
    field: 'server.cache',
    label: 'Server reply cache',
    options: [
      [undefined, 'default for the semantics'],
      ['none', 'none'],
      ['memory', 'in memory'],
      ['disk', 'on disk'],
    ],
  },
  { field: 'server.crashes', label: 'Server crashes', options: [0, 1, 2].map((count) => [count, timesOf(count)]) },
  {
    field: 'network.order',
    label: 'Message order',
    options: [
      ['any', 'may be reordered'],
      ['fifo', 'FIFO'],
    ],
  },
  {
    field: 'network.duplicates',
    label: 'Duplicate messages',
    options: [
      [true, 'possible'],
      [false, 'never'],
    ],
  },
  { field: 'deadline', label: 'Caller deadline', options: yesOrNo('may time out', 'default for the semantics') },
  {
    field: 'acknowledges',
    label: 'Requests acknowledge earlier calls',
    options: yesOrNo('yes', 'no'),
  },
  {
    field: 'server.incarnations',
    label: 'Requests from before a crash',
    options: yesOrNo('rejected', 'accepted'),
  },
];

function timesOf(count: number): string {
  return ['never', 'once', 'twice'][count] ?? `${count} times`;
}

/** Returns the value that the question has for a setting. */
export function settingOf(question: Question | null, { field, options }: Choice): unknown {
  const now = field.split('.').reduce<unknown>((part, name) => fieldOf(part, name), question);
  return now ?? options[0]?.[0];
}

function fieldOf(part: unknown, name: string): unknown {
  return typeof part === 'object' && part !== null ? Reflect.get(part, name) : undefined;
}

/** Returns the question with one field changed. Changing `semantics` also resets the fields whose defaults it sets. */
export function changed(old: Question, field: string, value: unknown): Question {
  const [first = '', second] = field.split('.');
  const part = second === undefined ? value : { ...(fieldOf(old, first) as object), [second]: value };
  const next: Question = { ...old, [first]: part };
  if (field !== 'semantics') return next;
  return { ...next, retries: undefined, server: { ...old.server, cache: undefined }, deadline: needsDeadline(next) };
}

/** Returns the options of a setting that go with the question's program. */
export function optionsOf(question: Question, { field, options }: Choice): Choice['options'] {
  return field === 'deadline' && needsDeadline(question) ? options.filter(([value]) => value === true) : options;
}

function retriesForever({ semantics }: Question): boolean {
  return semantics === 'atLeastOnce' || semantics === 'exactlyOnce';
}

/** A caller that retries forever can report a timeout only at a deadline. */
function needsDeadline(question: Question): boolean {
  return retriesForever(question) && question.program?.some(({ reported }) => reported === 'timeout') === true;
}

/** Words the settings as a question file must, because a file may have no redundant or endless combination of them. */
export function asQuestionFile(question: Question): Question {
  const { semantics, deadline = false, program = [], server, network } = question;
  if (semantics === undefined) return question;
  const hasCache =
    server?.cache === undefined ? !['maybe', 'atLeastOnce'].includes(semantics) : server.cache !== 'none';
  const isEndless = !hasCache && network?.duplicates !== false && program.some((call) => 'increment' in call);
  return {
    ...question,
    // Without a cache the server cannot count copies, and the two semantics have the same caller.
    semantics: semantics === 'atMostTwice' && !hasCache ? 'atMostOnce' : semantics,
    // Any other caller times out by itself.
    deadline: deadline && retriesForever(question),
    // If the server does not deduplicate requests, every duplicate of an increment produces a new state. Limit the
    // number of deliveries so that the state space stays finite.
    network: isEndless ? { deliveriesMax: 2, ...network } : network,
  };
}

export function describeCall({ value, times, reported: _, ...operation }: Call): string {
  const [[name, key] = ['', '']] = Object.entries(operation);
  const repeated = times === undefined ? '' : `, ${times} times`;
  return `${name.toUpperCase()}(${key}${value === undefined ? '' : `, ${value}`})${repeated}`;
}

export function describeReport({ reported }: Call): string {
  return reported === undefined ? 'result to be determined' : `reported ${[reported].flat().join(' or ')}`;
}
