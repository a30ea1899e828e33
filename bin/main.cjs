'use strict';
const { existsSync } = require('node:fs');

// A checkout that has not been built runs its sources.
if (!existsSync(`${__dirname}/../dist/cli/main.js`)) void import('../src/cli/main.ts');
else if (!require('./bundled-commands.json').includes(process.argv[2])) void import('../dist/cli/main.js');
else {
  require('node:module').enableCompileCache();
  void require('../dist/cli/client-commands.cjs').start();
}
