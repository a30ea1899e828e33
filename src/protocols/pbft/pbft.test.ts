import { showsItself } from '../entry.suite.ts';

showsItself('pbft', {
  states: 215_889,
  mistake: { violates: 'onePrepared', steps: 8 },
  breaksUnder: null, // random crashes break it too rarely: view-change.test.ts has a schedule that does
});
