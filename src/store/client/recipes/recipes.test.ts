import { embedded } from './embedded.fixture.ts';
import { recipesSuite } from './recipes.suite.ts';

recipesSuite('a store in memory', embedded);
