/** The style of the queue and job pages. */
export const QUEUE_STYLE = `
.searches { display: flex; flex-wrap: wrap; gap: 0 24px; }
.searches form[role=search] { flex: 1 1 300px; }
.problem { max-width: none; padding: 8px 14px; border-left: 3px solid var(--wrong); background: var(--raised); }
.chart { display: grid; grid-template-columns: auto minmax(0, 1fr); gap: 2px 8px; margin: 16px 0; }
.chart figcaption { grid-column: 1 / -1; margin-bottom: 4px; font-size: 13px; }
.chart svg { width: 100%; height: 64px; border-top: 1px dotted var(--line); border-bottom: 1px solid var(--quiet); }
.scale, .times { display: flex; justify-content: space-between; color: var(--quiet); font-size: 11px; line-height: 1; }
.scale { flex-direction: column; text-align: right; }
.times { grid-column: 2; margin-top: 2px; }
.spark svg { width: 75px; height: 18px; border-bottom: 1px solid var(--quiet); vertical-align: -3px; }
rect { fill: currentColor; }
.completed { color: var(--blue); }
rect.unknown { color: var(--line); opacity: .4; }
.heading { display: flex; flex-wrap: wrap; gap: 4px 12px; align-items: baseline; margin: 20px 0 8px; }
.heading h2 { margin: 0; }
.heading > .actions:has(input) { display: flex; flex-wrap: wrap; gap: 4px; justify-content: end; }
.group { display: flex; flex-wrap: wrap; gap: 4px 14px; align-items: baseline; padding: 8px 0; border-top: 1px solid var(--line); }
.group > b { min-width: 36px; text-align: right; }
.group > div { flex: 1 1 260px; min-width: 0; }
.group > .actions { display: flex; flex-wrap: wrap; gap: 4px; }
.messages { margin: 4px 0; padding-left: 20px; }
.timeline { margin: 8px 0; padding: 0; list-style: none; }
.timeline li { position: relative; margin-left: 4px; padding: 0 0 10px 18px; border-left: 1px solid var(--line); }
.timeline li:last-child { border-color: transparent; }
.timeline li::before { content: ""; position: absolute; top: 7px; left: -5px; width: 9px; height: 9px; border-radius: 50%; background: currentColor; }
.timeline .quiet { display: block; }
`;
