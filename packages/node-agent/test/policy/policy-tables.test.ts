import { expect, test } from 'vitest';
import { CommandError, HostCommands } from '../../src/host/host-commands.ts';
import type { NftTool } from '../../src/network/nft-tool.ts';
import { PolicyTables } from '../../src/policy/policy-tables.ts';

test.each([
  [1, 'Error: Could not process rule: Operation not supported', false],
  [1, 'Error: Could not process rule: No such file or directory', false],
  [1, 'Error: Could not open file "rules.nft": No such file or directory', true],
  [127, 'error while loading shared libraries: libnftables.so.1: No such file or directory', true],
])('after nft exits with %i and "%s", frames are still filtered: %s', async (code, output, filtersFrames) => {
  const nft: Pick<NftTool, 'apply'> = {
    async apply(commands) {
      if (commands.some((each) => each.includes('bridge'))) throw new CommandError('nft', code, output);
    },
  };
  const tables = new PolicyTables('policies', new HostCommands(undefined), nft as NftTool);
  await tables.apply('absent').catch(() => undefined);
  expect(tables.filtersFrames).toBe(filtersFrames);
});
