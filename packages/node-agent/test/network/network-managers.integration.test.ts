// Requires: root, ip

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HostCommands } from '../../src/host/host-commands.ts';
import { attachedVeths, reattachVeths } from '../../src/network/bridge-veths.ts';
import { vethName } from '../../src/network/interface-names.ts';
import { leaveNetworkd, markUnmanagedInNetworkd } from '../../src/network/networkd.ts';

describe('systemd-networkd', () => {
  const bridge = 'br-12345678';
  let machine: string;
  let recorded: string[];
  let commands: HostCommands;
  beforeEach(() => {
    machine = mkdtempSync(join(tmpdir(), 'berth-networkd-'));
    recorded = [];
    commands = new (class extends HostCommands {
      override get filePrefix(): string {
        return machine;
      }
      override async runOnHost(program: string, args: readonly string[]): Promise<string> {
        recorded.push([program, ...args].join(' '));
        return '';
      }
    })(undefined);
  });
  afterEach(() => rmSync(machine, { recursive: true }));

  test('is configured once to ignore the bridge and the veths, in a file that sorts first', async () => {
    mkdirSync(`${machine}/run/systemd/netif`, { recursive: true });
    writeFileSync(`${machine}/run/systemd/netif/state`, '');
    for (let look = 0; look < 2; look += 1) await markUnmanagedInNetworkd(commands, bridge);
    expect(recorded).toEqual(['networkctl reload']);
    const directory = `${machine}/run/systemd/network`;
    const [file = ''] = readdirSync(directory);
    expect([file, '10-netplan-eth0.network'].sort()[0]).toBe(file);
    const [, names = ''] =
      /^\[Match\]\nName=(.*)\n\n\[Link\]\nUnmanaged=yes\n$/.exec(readFileSync(`${directory}/${file}`, 'utf8')) ?? [];
    const patterns = names.split(' ').map((pattern) => new RegExp(`^${pattern.replaceAll('?', '.')}$`));
    const isLeftAlone = (name: string): boolean => patterns.some((pattern) => pattern.test(name));
    expect([bridge, vethName('a'), 'eth0', 'br-87654321', 'bvlan'].map(isLeftAlone)).toEqual([
      true,
      true,
      false,
      false,
      false,
    ]);
    await leaveNetworkd(commands, bridge);
    expect(readdirSync(directory)).toEqual([]);
  });

  test('gets the file even if it starts later, and no directories are created on a host without systemd', async () => {
    await markUnmanagedInNetworkd(commands, bridge);
    expect(readdirSync(machine)).toEqual([]);
    mkdirSync(`${machine}/run/systemd`, { recursive: true });
    await markUnmanagedInNetworkd(commands, bridge);
    expect([readdirSync(`${machine}/run/systemd/network`).length, recorded]).toEqual([1, []]);
  });
});

test('a veth that was detached from its bridge is reattached, without its foreign address', async () => {
  const [name, far] = [`test-wires-${process.pid}`, `test-wires-far-${process.pid}`];
  const ip = (...args: readonly string[]): string => execFileSync('ip', args, { encoding: 'utf8', stdio: 'pipe' });
  const commands = new (class extends HostCommands {
    override run(program: string, args: readonly string[], input?: string): Promise<string> {
      return super.run('ip', ['netns', 'exec', name, program, ...args], input);
    }
  })(undefined);
  for (const namespace of [name, far]) ip('netns', 'add', namespace);
  try {
    const within = (...args: readonly string[]): string => ip('-n', name, ...args);
    within('link', 'add', 'br0', 'type', 'bridge');
    for (const wire of ['bv1', 'bv2']) {
      within('link', 'add', wire, 'type', 'veth', 'peer', 'name', wire, 'netns', far);
      ip('-n', far, 'link', 'set', wire, 'up');
      within('link', 'set', wire, 'master', 'br0', 'up');
    }
    const wires = await attachedVeths(commands, 'br0');
    expect(wires).toEqual(new Set(['bv1', 'bv2']));
    expect(await reattachVeths(commands, 'br0', wires)).toEqual([]);
    within('link', 'set', 'bv2', 'nomaster');
    within('address', 'add', '192.0.2.1/24', 'dev', 'bv2');
    expect(await reattachVeths(commands, 'br0', new Set([...wires, 'of-an-ended-pod']))).toEqual(['bv2']);
    expect(await attachedVeths(commands, 'br0')).toEqual(wires);
    expect(within('-4', 'address', 'show', 'dev', 'bv2')).toBe('');
  } finally {
    for (const namespace of [name, far]) ip('netns', 'delete', namespace);
  }
});
