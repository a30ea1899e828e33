#!/usr/bin/env node
'use strict';
// The CLI itself does not parse on old versions of Node. This file and check-node.cjs parse on Node 6 and later.
try {
  require('./check-node.cjs');
  require('./main.cjs');
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
