import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildFile, clusterVersions } from '../src/build.ts';
import { describePackage, savePackage } from '../src/package-file.ts';
import type { MachineReport } from '../src/upgrade-state.ts';

const launcher = join(import.meta.dirname, '../../../berth');
const service = `await import(${JSON.stringify(join(import.meta.dirname, 'service-main.ts'))});`;
const waiting = { timeout: 50_000, interval: 20 };

let home: string;
let child: ChildProcess | undefined;
let reports: MachineReport[];

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'berth-builds-'));
  mkdirSync(join(home, 'data'));
  writeBuild('installed', '1.0.0+installed');
});

afterEach(async () => {
  await stop('SIGKILL');
  rmSync(home, { recursive: true, force: true });
});

/** An installation with the real launcher, which runs `code` as the service and `help` for `--help`. */
function writeBuild(name: string, version: string, code = service, help = ''): void {
  const write = (file: string, text: string) => {
    mkdirSync(dirname(join(home, name, file)), { recursive: true });
    writeFileSync(join(home, name, file), text);
  };
  rmSync(join(home, name), { recursive: true, force: true });
  write(buildFile, JSON.stringify({ version, architecture: process.arch, ...clusterVersions }));
  write('package.json', '{"type":"module"}');
  write('packages/cli/lib/main.js', `if (process.argv.includes('--help')) { ${help} } else { ${code} }`);
  mkdirSync(join(home, name, 'node_modules/.bin'), { recursive: true });
  symlinkSync(process.execPath, join(home, name, 'node_modules/.bin/node'));
  copyFileSync(launcher, join(home, name, 'berth'));
}

function start(): void {
  const own: MachineReport[] = [];
  reports = own;
  const env = { ...process.env, NODE_COMPILE_CACHE: join(home, 'cache') };
  const args = ['agent', '--data-dir', join(home, 'data')];
  const started = spawn(join(home, 'installed/berth'), args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
  createInterface({ input: started.stdout }).on('line', (line) => own.push(JSON.parse(line)));
  child = started;
}

/** Resolves when no process has the service's output open any longer. */
async function stop(signal: NodeJS.Signals): Promise<void> {
  if (child?.kill(signal)) await once(child, 'close');
  child = undefined;
}

async function offer(version: string, code = service, { healthSeconds = 50, help = '' } = {}): Promise<void> {
  writeBuild('package', version, code, help);
  execFileSync('tar', ['-czf', 'data/offered', 'package'], { cwd: home });
  const { digest } = await describePackage(join(home, 'data/offered'));
  writeFileSync(join(home, 'task'), JSON.stringify({ kind: 'upgrade', id: version, version, digest, healthSeconds }));
  renameSync(join(home, 'task'), join(home, 'data/task.json'));
}

/** The running version and the result of the task. */
function resultOf(id: string): Promise<string> {
  return vi.waitFor(() => {
    const { build, task } = reports.at(-1) ?? {};
    if (task?.id !== id || task.state === 'running') throw new Error(`no result yet: ${JSON.stringify(reports)}`);
    return `${build?.version} ${task.state} ${task.message}`.trim();
  }, waiting);
}

const firstVersion = () => vi.waitUntil(() => reports[0]?.build.version, waiting);

test('a healthy build stays, a later one that exits returns to it, and a newly installed package replaces it', async () => {
  start();
  await offer('1.1.0+good');
  expect(await resultOf('1.1.0+good')).toBe('1.1.0+good done');
  await offer('1.2.0+exits', 'process.exit(3);');
  expect(await resultOf('1.2.0+exits')).toBe(
    '1.1.0+good failed the new build exited with status 3; returned to 1.1.0+good',
  );
  await stop('SIGTERM');
  rmSync(join(home, 'data/task.json'));
  start();
  expect(await firstVersion()).toBe('1.1.0+good');
  await stop('SIGTERM');
  writeBuild('installed', '1.3.0+installed');
  start();
  expect(await firstVersion()).toBe('1.3.0+installed');
});

test('a build that does not become healthy is replaced by the previous one', async () => {
  start();
  await offer('1.1.0+unhealthy', service, { healthSeconds: 1 });
  expect(await resultOf('1.1.0+unhealthy')).toMatch(
    /^1.0.0\+installed failed the new build was not healthy within 1 s/,
  );
});

test('the previous build returns if the service is killed during the health check', async () => {
  start();
  await offer('1.1.0+unhealthy');
  await vi.waitUntil(() => existsSync(join(home, 'data/builds/unhealthy')), waiting);
  await stop('SIGKILL');
  start();
  expect(await resultOf('1.1.0+unhealthy')).toBe(
    '1.0.0+installed failed the new build was stopped before it was healthy: no server can be reached; returned to 1.0.0+installed',
  );
});

test('a build that cannot be loaded causes no restart', async () => {
  start();
  await offer('1.1.0+broken', service, { help: 'process.exit(1);' });
  expect(await resultOf('1.1.0+broken')).toContain('1.0.0+installed failed the new build does not run on this machine');
  expect(reports.map(({ task }) => task?.message)).not.toContain('restarting');
});

test('a package with another digest is not stored, and another file is not a package', async () => {
  const path = join(home, 'data/package');
  await expect(savePackage(Readable.from([Buffer.from('x')]), '0'.repeat(64), path)).rejects.toThrow('expected 0000');
  expect(existsSync(path)).toBe(false);
  await expect(describePackage(launcher)).rejects.toThrow('is not a package');
});

test('after an upgrade, the launcher passes SIGPWR on and waits for the service', async () => {
  start();
  const stopped = join(home, 'stopped');
  const onPower = `process.once('SIGPWR', async () => { (await import('node:fs')).writeFileSync(${JSON.stringify(stopped)}, ''); process.exit(0); });`;
  await offer('1.1.0+good', onPower + service);
  expect(await resultOf('1.1.0+good')).toBe('1.1.0+good done');
  const launcherProcess = child;
  await stop('SIGPWR');
  expect([launcherProcess?.exitCode, existsSync(stopped)]).toEqual([0, true]);
});
