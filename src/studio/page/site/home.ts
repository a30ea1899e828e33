import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { Cluster } from './cluster.ts';
import { SECTIONS, SiteHeader } from './site-header.ts';

export function Home(): VNode {
  return html`<${SiteHeader} />
    <main class="home">
      <h1>Crash a server, and watch the cluster recover</h1>
      <p class="lead">Five servers run Raft in Coterie's simulator, in slow motion. Click a server to crash or restart it.
        ${' '}<a href="#lesson=raft">How Raft works</a></p>
      <${Cluster} />
      <ul class="routes">${Object.entries(SECTIONS).map(
        ([name, { title, summary }]) => html`<li><a href=${`#${name}`}><b>${title}</b><span>${summary}</span></a></li>`,
      )}</ul>
    </main>`;
}
