'use strict';
// Every process of `npm test` loads this first. For each of a member's imports Node looks for links and for the nearest
// package.json; among our sources the answer is known. The installed package is resolved as it is for users.
const { registerHooks } = require('node:module');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

const SOURCES = pathToFileURL(join(__dirname, '../src/')).href;

registerHooks?.({
  resolve(specifier, context, next) {
    if (!context.parentURL?.startsWith(SOURCES) || !/^\..*\.ts$/.test(specifier)) return next(specifier, context);
    return { url: new URL(specifier, context.parentURL).href, format: 'module-typescript', shortCircuit: true };
  },
});
