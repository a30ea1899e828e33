/** Installs the package and starts a clone with each toolchain that install.long.test.ts does not use. */
import { toolchainSuite } from './toolchain.suite.ts';
import { STRICTEST, TOOLCHAINS } from './toolchains.ts';
import { Workspace } from './workspace.ts';

const workspace = new Workspace();

for (const toolchain of TOOLCHAINS) if (toolchain !== STRICTEST) toolchainSuite(workspace, toolchain);
