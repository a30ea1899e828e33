import { testLibrary } from './libraries.suite.ts';

testLibrary('typescript');
testLibrary('python');
