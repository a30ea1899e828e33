import { showsItself } from '../entry.suite.ts';

showsItself('linearizability', {
  states: 'many',
  mistake: { violates: 'linearizable', steps: 8 },
  breaksUnder: null,
});
