'use strict';
const { existsSync } = require('node:fs');

// The bundle has only the client, so it cannot open a data directory.
const isBundled =
  require('./bundled-commands.json').includes(process.argv[2]) &&
  !process.argv.some((word) => /^--data(=|$)/.test(word));

// A checkout that has not been built runs its sources.
if (!existsSync(`${__dirname}/../dist/cli/main.js`)) void import('../src/cli/main.ts');
else if (!isBundled) void import('../dist/cli/main.js');
else {
  require('node:module').enableCompileCache();
  void require('../dist/cli/client-commands.cjs').start();
}
