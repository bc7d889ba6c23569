import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { CommandError, HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { AddressAnnouncer } from '../../src/pool/address-announcer.ts';

test.each([
  ['Usage: arping [options] <destination>', '', '-I eth0', 0],
  ['ARPing 2.23', '', '-i eth0 -S 192.0.2.7', 0],
  ['ARPing 2.23', 'arping: no such device', '-i eth0 -S 192.0.2.7', 1],
])('the arping with the help %j, which exits with 1 and %j, gets %s', async (help, output, options, problems) => {
  const [commands, world, calls] = [new HostCommands(undefined), new FakeWorld(), [] as string[]];
  commands.run = async (program, args) => {
    if (args[0] === '-h') return help;
    calls.push(args.join(' '));
    throw new CommandError(program, 1, output);
  };
  using announcer = new AddressAnnouncer({ commands, world, nodeName: 'n1', commandDirectory: '', log: silentLog });
  announcer.announce({ address: '192.0.2.7', device: 'eth0', command: undefined });
  await world.advance(1);
  expect(calls).toEqual([`-q -U -c 2 ${options} 192.0.2.7`]);
  expect(announcer.problems()).toHaveLength(problems);
});
