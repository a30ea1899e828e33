import { test } from 'node:test';
import { survivesLinkCut } from './link-cut.ts';

test("three members keep serving while the core's leader cannot send to one of them", () =>
  survivesLinkCut({ members: 3, ends: [0, 1], isOneWay: true }));

test("five members keep serving while one is partitioned from the core's leader, and restarts", () =>
  survivesLinkCut({ members: 5, ends: [0, 4], restarts: true }));
