import { parseServerOptions } from '@berth/control-plane';
import { parseAgentOptions } from '@berth/node-agent';
import type { Command } from 'commander';
import { berthCommand } from '../src/command-line.ts';
import { commandPath } from '../src/help/command-groups.ts';
import { shellWords } from '../src/help/typed-line.ts';
import { recordingTerminal } from './cluster-fixture.ts';

export function visibleTree(command: Command): readonly Command[] {
  const below = command.createHelp().visibleCommands(command);
  return [command, ...below.filter((each) => each.name() !== 'help').flatMap(visibleTree)];
}

/** Parses a shell line as `berth` would, and returns the path of the command that would run. */
export async function parsed(line: string): Promise<string | undefined> {
  const [, own = ''] = /berth (.*?)(?: [>|] .*|\))?$/.exec(line) ?? [];
  const root = await berthCommand(recordingTerminal());
  const args = shellWords(`${own} `).before;
  const service = (role: string, flags: readonly string[]): string => {
    if (role === 'server') parseServerOptions(flags, { readFile: () => 'token' });
    else parseAgentOptions(['--name=node', ...flags, '--token=token']);
    return role;
  };
  const [role = '', second] = args;
  if (/^(server|agent)$/.test(role) && second !== 'install' && second !== 'add') return service(role, args.slice(1));
  let ran: string | undefined;
  for (const command of visibleTree(root))
    command
      .exitOverride()
      .configureOutput({ writeErr: () => undefined })
      .action(() => {
        ran = commandPath(command);
        if (second === 'install') service(role, command.args);
        if (ran === 'server add') service('server', command.args.slice(1));
        if (ran === 'node add') service('agent', command.args.slice(1));
      });
  await root.parseAsync(
    args.filter((arg) => arg !== '--help'),
    { from: 'user' },
  );
  return ran;
}
