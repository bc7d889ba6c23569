// Requires: root, mkfs.ext4, mkfs.xfs, rsync, setfacl, setfattr

import type { ChildProcess } from 'node:child_process';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { ConversionTask } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import { type MachineAgent, shell, VolumeMachine } from '../../support/node-agent/volume-machine.ts';
import { fillVolumes, treeListing } from '../../support/node-agent/volume-tree.ts';

/** After a number of programs, the agent starts no more, and never continues. */
class DyingCommands extends HostCommands {
  readonly died = Promise.withResolvers<void>();
  left = Number.POSITIVE_INFINITY;

  override startOnHost(program: string, args: readonly string[]): ChildProcess {
    if (this.left-- > 0) return super.startOnHost(program, args);
    this.died.resolve();
    return Object.assign(new PassThrough(), { stdio: [], stdout: new PassThrough() }) as unknown as ChildProcess;
  }
}

type Request = Pick<ConversionTask, 'action' | 'disk'>;

async function convert(agent: MachineAgent, request: Request): Promise<void> {
  await agent.run({ ...request, step: 'switch', conversion: 'earlier' });
}

function mountOldDisk(machine: VolumeMachine): void {
  const line = `${machine.addDisk(1)} ${machine.paths.volumes} ext4 defaults,nofail 0 0`;
  shell('mkfs.ext4 -q "$0"', line.split(' ')[0] ?? '');
  appendFileSync(join(machine.etc, 'fstab'), `${line}\n`);
  machine.boot();
}

const toDisk = (machine: VolumeMachine): Request => ({ action: 'UseDisk', disk: machine.addDisk(1) });
const loopFile: Request = { action: 'UseLoopFile' };
const cases = [
  { title: 'a directory into a loop file', request: () => loopFile, isMounted: true },
  {
    title: 'a loop file onto a disk',
    setUp: (machine: VolumeMachine) => machine.setUp(),
    request: toDisk,
    isMounted: true,
  },
  { title: "an administrator's disk onto a disk", setUp: mountOldDisk, request: toDisk, isMounted: true },
  { title: 'a loop file back into its directory', earlier: loopFile, isMounted: false },
  { title: "a loop file back onto an administrator's disk", setUp: mountOldDisk, earlier: loopFile, isMounted: true },
];

describe.each(cases)('the conversion of $title', ({ earlier, isMounted, request: requestOf, setUp }) => {
  test('survives a kill or a reboot before each of its programs', async () => {
    let interruptions = 0;
    for (let [at, isReached] = [0, true]; isReached; at += 1)
      for (const fault of ['kill', 'reboot']) {
        using machine = new VolumeMachine(20);
        const { dataDir, volumes } = machine.paths;
        await setUp?.(machine);
        const fstab = readFileSync(join(machine.etc, 'fstab'), 'utf8');
        const change = fillVolumes(volumes);
        const request = requestOf?.(machine) ?? { action: 'Return' };
        let expected = '';
        const write = (): undefined => {
          change();
          expected = treeListing(volumes);
        };
        let steps: readonly ConversionTask['step'][] = ['switch', 'remove'];
        const finish = async (agent: MachineAgent): Promise<void> => {
          for (const step of steps) {
            await agent.run({ ...request, step });
            steps = steps.slice(1);
          }
        };
        const commands = new DyingCommands(undefined);
        {
          using first = await machine.startAgent({ commands, hold: write });
          await first.disk.prepareSwitch();
          if (earlier !== undefined) await convert(first, earlier);
          write();
          commands.left = at;
          isReached = await Promise.race([commands.died.promise.then(() => true), finish(first).then(() => false)]);
          commands.left = 0;
          // A program that runs beside the conversion ends first.
          shell('flock "$0" true', dataDir);
        }
        interruptions += Number(isReached);
        if (fault === 'reboot') {
          machine.powerOff();
          machine.boot();
        }
        using second = await machine.startAgent({ hold: write });
        await second.disk.require();
        expect(treeListing(volumes), `what pods find after a ${fault} at ${at}`).toBe(expected);
        write();
        await finish(second);
        second[Symbol.dispose]();
        shell('flock "$0" true', dataDir);
        machine.powerOff();
        machine.boot();
        expect([treeListing(volumes), machine.mounted !== ''], `the result after a ${fault} at ${at}`).toEqual([
          expected,
          isMounted,
        ]);
        const kept = readdirSync(dataDir).filter((name) => name.startsWith('volumes.'));
        expect(kept).toEqual(request.action === 'UseLoopFile' ? ['volumes.img'] : []);
        if (request.action === 'UseDisk') expect(machine.mounted).toBe(request.disk);
        if (request.action === 'Return')
          expect([readFileSync(join(machine.etc, 'fstab'), 'utf8'), machine.mountUnit]).toEqual([fstab, undefined]);
      }
    process.stdout.write(`${interruptions} interruptions\n`);
    expect(interruptions).toBeGreaterThan(40);
  });
});
