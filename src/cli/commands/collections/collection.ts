import type { Command } from '../../command.ts';
import { repair, verify } from './check.ts';
import { exportCommand } from './export.ts';
import { importCommand } from './import.ts';
import { list } from './list.ts';

export const collection: readonly Command[] = [list, verify, repair, exportCommand, importCommand];
