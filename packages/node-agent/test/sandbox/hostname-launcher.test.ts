import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import type { ContainerRecord } from '../../src/engine/container-record.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { HostnameLauncher, type HostnameLauncherOptions } from '../../src/sandbox/hostname-launcher.ts';
import { timeoutText, waitLimitMs } from '../../src/sandbox/wait-program.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';

async function stateAfterExit(exitCode: number, ranMs: number, lastLine: string): Promise<string> {
  const unused = () => Promise.reject(new Error('unexpected call'));
  const engine: HostnameLauncherOptions['engine'] = {
    ...{ create: unused, inspect: unused, inspectImage: unused, remove: unused },
    async *logs() {
      yield { stream: 'stderr', bytes: Buffer.from(`${lastLine}\n`) };
    },
  };
  const record: ContainerRecord = {
    ...{ id: 'c', name: 'c', image: 'i', imageId: 'i', createdAtMs: 0, stopSignal: 'SIGTERM' },
    labels: { 'berth.dev/hostname': 'web' },
    limits: { cpuShares: 2, cpuQuotaMicros: 0, memoryBytes: 0 },
    state: { kind: 'exited', startedAtMs: 1, finishedAtMs: 1 + ranMs, exitCode, oomKilled: false, startError: '' },
  };
  const directories = new PodDirectories({ root: '', dataDir: '/data', runtimeDir: '/run' });
  const commands = new HostCommands(undefined);
  const launcher = new HostnameLauncher({ engine, architecture: 'amd64', commands, directories, world: realWorld });
  return (await launcher.resolve(record)).record.state.kind;
}

test('a container whose launcher gave up while no agent ran has not started yet', async () => {
  expect(await stateAfterExit(125, waitLimitMs, timeoutText)).toBe('created');
});

test("a command that exits with the launcher's code has exited, also if it prints the message at once", async () => {
  expect(await stateAfterExit(125, waitLimitMs, 'failed')).toBe('exited');
  expect(await stateAfterExit(125, 10, timeoutText)).toBe('exited');
});
