import { errorMessage } from '../../kernel/realms.ts';

/**
 * Web worker that computes the answers for the questions page. It runs the example application in `examples/questions`,
 * as `coterie ask` does.
 */
const APPLICATION = new URL('../../../examples/questions/index.ts', import.meta.url).href;
const STATES_MAX = 200_000;

/**
 * The answer to a question, as text and data. For a question about remote calls, `data.possible` lists each result that
 * can be observed, with a shortest run that produces it.
 */
export interface QuestionResult {
  readonly text: string;
  readonly assumptions: string;
  readonly data: {
    readonly possible?: readonly { readonly observed: readonly Observation[]; readonly execution: readonly string[] }[];
    /** The answer to a question about the two generals. */
    readonly isPossible?: boolean;
  };
  readonly complete: boolean;
}

export type Observation = { readonly report: string } | { readonly value: string };

/**
 * A request to the worker: a question in the format of question files, and a sequence number that the worker echoes in
 * its reply.
 */
export interface QuestionRequest {
  readonly number: number;
  readonly question: object;
}

export type Reply = { readonly number: number } & ({ readonly answer: QuestionResult } | { readonly error: string });

addEventListener('message', async ({ data: { number, question } }: MessageEvent<QuestionRequest>) => {
  const { ask } = await import(APPLICATION);
  try {
    postMessage({ number, answer: ask(question, { states: STATES_MAX }) } satisfies Reply);
  } catch (error) {
    postMessage({ number, error: errorMessage(error) } satisfies Reply);
  }
});
