import { describeAnswer, describeObserved, numbered } from '../describe.ts';
import { answerGenerals } from '../generals.ts';
import { type Answer, type CallsQuestion, isEndless, isPatient, type Observation, REPORTS } from '../question.ts';
import { readQuestion } from '../read.ts';
import { answerCalls, type SearchOptions } from '../search.ts';

/** A result that the question excludes, with the changed assumptions that allow it. */
interface Impossible {
  readonly observed: readonly Observation[];
  readonly reasons: { readonly if: string; readonly execution: readonly string[] }[];
}

/**
 * Answers a question, then drops each of its assumptions in turn and shows the results that become possible.
 * @deprecated Change the assumption in the question, and `ask` again.
 */
export function askWhy(written: unknown, options: SearchOptions): Answer {
  const question = readQuestion(written);
  if (question.asks === 'generals') return answerGenerals(question);
  const answer = answerCalls(question, options);
  const { complete } = answer;
  if (!complete) return { text: describeAnswer(answer), data: { ...answer, impossible: null }, complete };
  const possible = new Set(answer.possible.map(({ observed }) => describeObserved(observed)));
  const impossible = new Map<string, Impossible>();
  const cut: string[] = [];
  for (const [condition, changed] of relaxations(question)) {
    const relaxed = answerCalls(bounded(changed), options);
    if (!relaxed.complete)
      cut.push(`The search was cut for the case that ${condition}; it goes further with --states.`);
    for (const { observed, execution } of relaxed.possible) {
      const name = describeObserved(observed);
      if (possible.has(name)) continue;
      const found = impossible.get(name) ?? { observed, reasons: [] };
      found.reasons.push({ if: condition, execution });
      impossible.set(name, found);
    }
  }
  const parts = [...impossible].flatMap(([name, { reasons }]) =>
    reasons.map((reason) => `${name}: It would be possible if ${reason.if}:\n\n${numbered(reason.execution)}`),
  );
  const heading = parts.length > 0 ? 'NOT POSSIBLE:' : 'No single weaker assumption was found to allow another result.';
  const text = [describeAnswer(answer), heading, ...parts, ...cut].join('\n\n');
  return { text, data: { ...answer, impossible: [...impossible.values()] }, complete };
}

/** Lists the question without each of its assumptions, and the rest of the sentence "It would be possible if". */
function relaxations(question: CallsQuestion): (readonly [string, CallsQuestion])[] {
  const { asks, semantics, program, retries, server, network } = question;
  const onServer = (changed: Partial<typeof server>) => ({ server: { ...server, ...changed } });
  const onNetwork = (changed: Partial<typeof network>) => ({ network: { ...network, ...changed } });
  const isCached = server.cache !== 'none';
  const crashes = Math.max(1, server.crashes);
  const mayLose = (place: string): boolean => server.crashes === 0 || place === 'disk';
  const all: readonly (readonly [applies: boolean, condition: string, changed: Partial<CallsQuestion>])[] = [
    [
      asks === 'values',
      'calls had reported something else',
      { program: program.map((call) => (call.type === 'get' ? call : { ...call, reported: REPORTS })) },
    ],
    [question.acknowledges, 'requests did not say which calls are over', { acknowledges: false }],
    [isPatient(question) && !question.deadline, 'the caller gave up at a deadline', { deadline: true }],
    [
      !isPatient(question) && semantics !== 'maybe' && !network.duplicates,
      'the client sent one more copy',
      { retries: retries + 1 },
    ],
    [network.order === 'fifo', 'messages could overtake one another', onNetwork({ order: 'any' })],
    [network.order === 'fifo' && !network.loses, 'the network lost messages', onNetwork({ loses: true })],
    [
      network.deliveriesMax !== null,
      'a call could be delivered once more',
      onNetwork({ deliveriesMax: (network.deliveriesMax ?? 0) + 1 }),
    ],
    [!network.duplicates, 'the network duplicated messages', onNetwork({ duplicates: true })],
    [
      isCached,
      'the server executed every copy that arrives',
      { ...onServer({ cache: 'none' }), semantics: semantics === 'atMostTwice' ? 'atMostOnce' : semantics },
    ],
    [!server.fails, 'the server could report failures', onServer({ fails: true })],
    [
      mayLose(server.store),
      'the server crashed and lost its store',
      onServer({ crashes, store: 'memory', ...(isCached && server.crashes === 0 && { cache: 'disk' }) }),
    ],
    [
      isCached && mayLose(server.cache),
      'the server crashed and lost its reply cache',
      onServer({ crashes, cache: 'memory' }),
    ],
    [server.incarnations, 'a restarted server took requests for its earlier life', onServer({ incarnations: false })],
  ];
  return all.flatMap(([applies, condition, changed]) => (applies ? [[condition, { ...question, ...changed }]] : []));
}

/** Limits deliveries if a counter could otherwise grow without end. */
function bounded(question: CallsQuestion): CallsQuestion {
  if (!isEndless(question)) return question;
  return { ...question, network: { ...question.network, deliveriesMax: Math.max(2, question.retries + 1) } };
}
