import { showsItself } from '../entry.suite.ts';

showsItself('sharded-store', {
  states: 2_701,
  mistake: { violates: 'atomic', steps: 16 },
  breaksUnder: null,
});
