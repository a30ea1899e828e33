import { OLDER_RELEASE, testPrograms } from './compare.ts';

testPrograms(OLDER_RELEASE);
