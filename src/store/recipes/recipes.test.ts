// Slow: the quick run omits this file.
import { embedded } from './embedded.fixture.ts';
import { recipesSuite } from './recipes.suite.ts';

recipesSuite('a store in memory', embedded);
