import type { Lab, LabTest } from './lab.ts';

/** Returns a lab's first steps as tests without points. */
export function firstStepsOf({ firstSteps = [] }: Lab): LabTest[] {
  return firstSteps.map((step) => ({ ...step, points: 0 }));
}

/** Returns the test with this name, or else the first step. */
export function findTest(lab: Lab, name: string): LabTest | undefined {
  return [...lab.tests, ...firstStepsOf(lab)].find((test) => test.name === name);
}
