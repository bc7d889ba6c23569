import { Command } from 'commander';
import { expect, test } from 'vitest';
import type { ObjectCommands } from '../src/commands/object-commands.ts';
import { volumeCommand } from '../src/commands/volume-command.ts';

test.each(['export', 'import', 'move', 'failover --from n1', 'adopt old --node n1 --claim'])(
  'berth volume %s suggests the claim for the name of a Compose volume',
  async (words) => {
    const volume = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
    volumeCommand(volume, {} as ObjectCommands);
    const parsed = volume.parseAsync([...words.split(' '), 'pg_data'], { from: 'user' });
    await expect(parsed).rejects.toThrow('did you mean pg-data?');
  },
);
