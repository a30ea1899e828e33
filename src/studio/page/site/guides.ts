/** The short pages about the labs, the store's scenarios and the user's own protocol. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { SETUP_PAGE } from '../../lessons/syllabus.ts';
import { type CourseProps, LabLink } from './course.ts';
import { SiteHeader } from './site-header.ts';

const LAB_COMMANDS = `coterie lab list
coterie lab new rpc --lang python
cd rpc
coterie lab test`;

export function Labs({ units }: CourseProps): VNode {
  return html`<${SiteHeader} current="labs" />
    <main class="home guide">
      <h1>Labs</h1>
      <p class="lead">Build a sharded key-value store in four steps, in TypeScript, Python, Go, Java or any other language.</p>
      ${units.map(({ lab }) => lab !== null && html`<${LabLink} ...${lab} />`)}
      <h2>Start in a terminal</h2>
      <p>First <a href=${SETUP_PAGE}>install Coterie</a>. The <a href="#syllabus">syllabus</a> has the lessons that each lab needs.</p>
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
