/** The short pages about the labs, the store's scenarios and the user's own protocol. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { SiteHeader } from './site-header.ts';

const LABS = {
  rpc: 'A key-value client and server with exactly-once semantics, although messages are lost, duplicated, reordered and corrupted.',
  'primary-backup': 'A view service, state transfer to a new backup, and no stale read from a deposed primary.',
  consensus:
    'A replicated log with crashes, persistence and log truncation. Paxos, Raft or any other correct protocol passes.',
  sharding: 'A shard controller, shard migration, and cross-shard transactions by two-phase commit.',
};

const LAB_COMMANDS = `coterie lab list
coterie lab new rpc --lang python
coterie lab test`;

export function Labs(): VNode {
  return html`<${SiteHeader} current="labs" />
    <main class="home guide">
      <h1>Labs</h1>
      <p class="lead">Build a sharded key-value store in four steps, in TypeScript, Python or any other language.</p>
      <dl>${Object.entries(LABS).map(([name, summary]) => html`<div><dt><code>${name}</code></dt><dd>${summary}</dd></div>`)}</dl>
      <h2>Start in a terminal</h2>
      <pre>${LAB_COMMANDS}</pre>
      <p><code>lab new</code> writes the handout and a skeleton that runs. Without <code>--lang</code>, the skeleton is TypeScript.</p>
      <p><code>lab test</code> simulates and model checks your solution, and gives points for each test. A failure comes with a counterexample that you can open in this studio.</p>
    </main>`;
}

export interface ListedScenario {
  readonly name: string;
  readonly about: string;
}

export function StoreScenarios({ scenarios }: { readonly scenarios: readonly ListedScenario[] }): VNode {
  return html`<${SiteHeader} current="store" />
    <main class="home guide">
      <h1>The store</h1>
      <p class="lead">Coterie's key-value store replicates with Multi-Paxos. Each scenario runs its production code in the simulator, in your browser, and opens at the first fault. That takes a few seconds.</p>
      <dl>${scenarios.map(({ name, about }) => html`<div><dt><a href=${`#run=${name}.jsonc&seed=1`}>${name}</a></dt><dd>${about}</dd></div>`)}</dl>
      <h2>Try another seed</h2>
      <pre>coterie studio leader-crash --seed 7</pre>
    </main>`;
}

const OWN_MODULE = `import { Process } from 'coterie/kernel';

class Greeter extends Process {
  greetings = 0;

  onStart() {
    this.send(this.self === 'a' ? 'b' : 'a', { type: 'hello' });
  }

  onMessage() {
    this.greetings += 1;
  }
}

export const nodes = { a: () => new Greeter(), b: () => new Greeter() };

export const spec = {
  invariants: {
    once: (world) => (world.all(Greeter).some(([, node]) => node.greetings > 1) ? 'greeted twice' : null),
  },
};`;

export function OwnProtocol(): VNode {
  return html`<${SiteHeader} current="own" />
    <main class="home guide">
      <h1>Your protocol</h1>
      <p class="lead">A protocol is a module that exports its nodes and its properties. Save this as <code>hello.mjs</code>:</p>
      <pre>${OWN_MODULE}</pre>
      <h2>Open it in the studio</h2>
      <pre>coterie studio hello.mjs</pre>
      <p>Deliver a message twice to violate the invariant. Or allow one duplicate under <i>Fault budget</i>, and let the model checker find it.</p>
      <p>To open a trace that <code>coterie check</code> or <code>coterie sim</code> saved, drop the file on this page.</p>
    </main>`;
}
