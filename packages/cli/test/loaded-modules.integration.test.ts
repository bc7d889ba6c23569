import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';

const launcher = fileURLToPath(new URL('../../../berth', import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'berth-modules-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const onDemand = [
  ...['@peculiar', 'reflect-metadata', 'jose', 'yaml', 'ws', 'ajv', 'ssh2', 'protobufjs'].map(
    (name) => `/node_modules/${name}/`,
  ),
  ...['/generated/csi/', '/generated/etcd/', '/etcd-store.ts', '/packages/fork/', '/cli/src/commands/'],
  ...['/scheduler-worker.ts', '/body-worker.ts'],
];

/** Runs `berth` until it prints the text, and returns the modules that its threads have loaded. */
async function modulesOf(args: readonly string[], text: string): Promise<string> {
  const file = join(directory, 'modules');
  rmSync(file, { force: true });
  const recorder = `import { appendFileSync } from 'node:fs';
    import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (appendFileSync(${JSON.stringify(file)}, url + '\\n'), next(url, context)) });`;
  const env = { ...process.env, NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(recorder)}` };
  const child = spawn(launcher, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  try {
    for await (const line of createInterface({ input: child.stdout }))
      if (line.includes(text)) return readFileSync(file, 'utf8');
    throw new Error(`berth ${args[0]} exited before it printed "${text}"`);
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
}

test('a server that is ready has not loaded the modules that it may never need', async () => {
  const [api, gateway, peer] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const addresses = [`--listen=${api}`, `--gateway-listen=${gateway}`, `--peer-listen=${peer}`];
  const args = ['server', `--data-dir=${directory}/server`, '--advertise-address=127.0.0.1', ...addresses];
  // The first start issues certificates and writes a kubeconfig.
  const first = await modulesOf(args, ' is ready');
  expect(onDemand.filter((part) => first.includes(part))).toEqual(
    ['@peculiar', 'reflect-metadata', 'yaml'].map((name) => `/node_modules/${name}/`),
  );
  const later = await modulesOf(args, ' is ready');
  expect(later).toContain('/consensus-worker.ts');
  expect(onDemand.filter((part) => later.includes(part))).toEqual([]);
});

test("an agent's modules import neither those nor the control plane", async () => {
  const modules = await modulesOf(['agent', '--help'], '--data-dir');
  expect(modules).toContain('/node_modules/dockerode/');
  expect([...onDemand, '/packages/control-plane/'].filter((part) => modules.includes(part))).toEqual([]);
});
