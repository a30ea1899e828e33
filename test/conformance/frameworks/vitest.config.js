const OUTSIDE_PROJECT = new RegExp(`^(?!.*${RegExp.escape(import.meta.dirname)})`);

export default {
  ssr: { resolve: { conditions: ['coterie-source', 'node'] } },
  test: {
    // Not *.test.ts, which `npm test` would run.
    include: ['{better-auth,langgraph}/*.spec.js'],
    // LangGraph's suite expects `describe` and `it` as globals.
    globals: true,
    fileParallelism: false,
    testTimeout: 300_000,
    hookTimeout: 300_000,
    // Node itself must load Coterie, which starts worker threads from its sources.
    server: { deps: { external: [OUTSIDE_PROJECT] } },
  },
};
