import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path';
import { type ChangeRecord, objectDifference } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { deploy } from '../src/stack/deploy.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());
const terminal = recordingTerminal();
const context = { client: cluster.client, terminal, world: realWorld, stack: 'shop', namespace: 'shop' };
const options = { dryRun: false, push: false, timeoutSeconds: 60, wait: false };

async function release(number: number) {
  await cluster.file('.env', `KEY=hunter${number}\nPASSWORD=hunter\n`);
  await cluster.file('web.env', `TOKEN=hunter${number}\nONLY_${number}=hunter\n`);
  const cwd = dirname(await cluster.file('site.conf', `workers ${number}`));
  for (const command of ['init', 'add site.conf']) execFileSync('git', command.split(' '), { cwd, stdio: 'ignore' });
  const file = `
services:
  web:
    image: web:${number}
    restart: always
    entrypoint: start --workers ${number}
    command: serve --key $KEY
    env_file: web.env
    environment: [KEY, "URL=postgres://shop:$PASSWORD@db", LEVEL=level-${number}]
    labels: {token: $KEY, owner: team-${number}}
    healthcheck: {test: check $KEY}
    configs: [inline, variables, site]
    volumes: ["./web.env:/app/.env:ro"]
configs:
  inline: {content: "key: $KEY"}
  variables: {file: web.env}
  site: {file: site.conf}`;
  const composeFile = [await cluster.file('compose.yaml', file)];
  const read = await readStack('shop', { composeFile }, terminal, { hasLocalNodes: false });
  return read ?? expect.fail(terminal.take().err.join('\n'));
}

test('a diff shows which variables change, and only the values that are written in the Compose file', async () => {
  await deploy(context, await release(1), options);
  expect(await showChanges(context, await release(2))).toBe(1);
  const output = Object.values(terminal.take()).flat().join('\n');
  expect(output).not.toContain('hunter');
  expect(output).not.toContain(btoa('TOKEN=hunter'));
  expect(output).toMatch(/^- +KEY: .\*\*\* \(before\).*^\+ +KEY: .\*\*\* \(after\)/ms);
  for (const shown of ['image: web:2', 'value: level-2', 'owner: team-2', '--workers', 'site: workers 2', 'ONLY_1'])
    expect(output).toContain(shown);
});

test('the history of the cluster masks them too', async () => {
  await deploy(context, await release(2), options);
  const { items } = await cluster.client.json<{ readonly items: readonly ChangeRecord[] }>({
    path: '/berth/v1/history',
    query: { namespace: 'shop' },
  });
  expect(JSON.stringify(items)).toContain('*** (after)');
  expect(JSON.stringify(items)).not.toContain('hunter');
});

test('objects outside stacks are shown as they are', () => {
  const pod = (value: string) => ({ metadata: {}, env: [{ name: 'A', value }] });
  expect(objectDifference(pod('1'), pod('2'), 1).fields).toEqual([{ field: 'env[A].value', before: '1', after: '2' }]);
});
