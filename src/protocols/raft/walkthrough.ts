import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'A timeout starts an election',
    text: 'All servers start as followers with empty logs. a hears from no leader, so its election timer fires. It becomes a candidate in term 1, votes for itself, and asks the others for their votes.',
    events: ["the timer 'election' fires at a"],
    shown: ['a: role was "follower", is now "candidate"', 'a: currentTerm was 0, is now 1'],
  },
  {
    title: 'A majority elects the leader',
    text: "b and c each grant their only vote of term 1. Two of three servers are a majority, so a becomes the leader as soon as it has b's vote. It begins its term by appending an empty entry to its log.",
    events: ['b receives {type: "requestVote"', 'c receives {type: "requestVote"', 'a receives {type: "vote"* from b'],
    shown: ['a: role was "candidate", is now "leader"', 'a: log[0] is now {term: 1, command: null}'],
  },
  {
    title: 'A majority commits an entry',
    text: 'a sends the entry to its followers. b stores it and acknowledges it, so it is on a majority, and a commits it. The message to c is lost, and nobody waits for c.',
    events: [
      '{type: "appendEntries"* to c is lost',
      'b receives {type: "appendEntries"',
      'a receives {type: "appended"',
    ],
    shown: ['a: commitIndex was 0, is now 1'],
  },
  {
    title: 'A command becomes a log entry',
    text: "Ann's write reaches a, which appends it at index 2 and sends it to b. The entry is on one server only, so a neither executes it nor replies.",
    events: ['a receives {type: "request"'],
    shown: ['a: log[1] is now *"ann"', 'a sends {type: "appendEntries"*"ann"* to b'],
  },
  {
    title: 'The reply follows the commit',
    text: 'b stores the entry, and learns from the same message that index 1 is committed. On its acknowledgement, a commits index 2, executes the write, and replies to Ann.',
    events: ['b receives {type: "appendEntries"', 'a receives {type: "appended"', 'clients receives {type: "reply"'],
    shown: ['b: commitIndex was 0, is now 1', 'a: commitIndex was 1, is now 2', 'a sends {type: "reply"'],
  },
  {
    title: 'The leader crashes',
    text: "a crashes, and its log stays on its disk. Of the running servers, only b has Ann's write. If c became the leader now, that write would be lost.",
    events: ['a crashes'],
    shown: ['a crashes'],
  },
  {
    title: 'A server with an older log cannot win',
    text: "c times out first, and asks for votes in term 2. b refuses, because c's log is less up-to-date than its own. c stays without a majority.",
    events: [
      "the timer 'election' fires at c",
      'b receives {type: "requestVote", term: 2',
      'c receives {type: "vote", term: 2',
    ],
    shown: ['b sends {type: "vote", term: 2, voteGranted: false} to c'],
  },
  {
    title: 'The new leader has every committed entry',
    text: "b times out, and c votes for it in term 3. b leads with Ann's write in its log, and appends the empty entry of its own term.",
    events: [
      "the timer 'election' fires at b",
      'c receives {type: "requestVote", term: 3',
      'b receives {type: "vote", term: 3',
    ],
    shown: ['b: role was "candidate", is now "leader"', 'b: log[2] is now {term: 3, command: null}'],
  },
  {
    title: 'The leader finds where the logs match',
    text: 'A follower accepts an entry only if it has the one before it. c rejects index 3 and then index 2, so b steps back to index 1, which c stores.',
    events: [
      'c receives {type: "appendEntries", term: 3',
      'b receives {type: "appended"',
      'c receives {type: "appendEntries", term: 3',
      'b receives {type: "appended"',
      'c receives {type: "appendEntries", term: 3',
    ],
    shown: ['c sends *success: false, index: 2', 'c sends *success: false, index: 1', 'c: log[0] is now {term: 1'],
  },
  {
    title: 'The follower catches up',
    text: "b sends the other two entries. Once c has stored the entry of term 3, b commits it, and all before it. The service is available again, and Ann's write has survived.",
    events: [
      'b receives {type: "appended"',
      'c receives {type: "appendEntries", term: 3',
      'b receives {type: "appended"',
      'c receives {type: "appendEntries", term: 3',
      'b receives {type: "appended"',
    ],
    shown: ['c: log[2] is now {term: 3', 'b: commitIndex was 1, is now 3'],
  },
];
