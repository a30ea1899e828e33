/** All of LangGraph's own suites for checkpointers. */
import { deltaChannelHistoryTests, validate } from '@langchain/langgraph-checkpoint-validation';
import { startBackend } from '../backend.js';
import { CoterieSaver } from '../examples/langgraph/checkpointer.ts';

const { store } = await startBackend();

const initializer = {
  checkpointerName: 'CoterieSaver',
  createCheckpointer: () => new CoterieSaver(store.namespace(`${crypto.randomUUID()}/`)),
};
validate(initializer);
deltaChannelHistoryTests(initializer);
