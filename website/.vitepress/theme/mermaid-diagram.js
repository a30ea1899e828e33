import { useData, withBase } from 'vitepress';
import { h, onMounted, ref, watch } from 'vue';

/** Mermaid's dark theme puts grey text on grey boxes. */
const DARK_COLORS = { noteTextColor: '#fff', edgeLabelBackground: '#1b1b1f', clusterBkg: '#2b2b31' };

let loading;
let nextId = 0;

/** Loads Mermaid's own bundle, which spares the build from bundling it again. */
function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.js');
    script.onload = () => resolve(globalThis.mermaid);
    script.onerror = () => reject(new Error(`cannot load ${script.src}`));
    document.head.append(script);
  });
  return loading;
}

/** Shows a diagram in the current color scheme, and its source until it is drawn. */
export const MermaidDiagram = {
  props: ['source'],
  setup(props) {
    const { isDark } = useData();
    const svg = ref(null);
    async function draw() {
      const mermaid = await loadMermaid();
      mermaid.initialize({
        startOnLoad: false,
        theme: isDark.value ? 'dark' : 'neutral',
        themeVariables: isDark.value ? DARK_COLORS : {},
        look: 'classic',
        // Compact enough to read on a phone.
        sequence: { mirrorActors: false, width: 90, height: 40, actorMargin: 20, diagramMarginX: 8 },
        flowchart: { nodeSpacing: 25, rankSpacing: 30, minNodeWidth: 40, padding: 8, wrappingWidth: 100 },
      });
      svg.value = (await mermaid.render(`diagram-${nextId++}`, props.source)).svg;
    }
    onMounted(draw);
    watch(isDark, draw);
    return () =>
      svg.value === null
        ? h('pre', { class: 'diagram' }, props.source)
        : h('div', { class: 'diagram', innerHTML: svg.value });
  },
};
