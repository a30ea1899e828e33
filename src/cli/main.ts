#!/usr/bin/env node
import { enableCompileCache } from 'node:module';

// Node's compile cache cuts start-up time to a third when running from the TypeScript sources. It applies only to
// modules imported after this call, hence the dynamic import below.
enableCompileCache();
const { start } = await import('./start.ts');
await start();
