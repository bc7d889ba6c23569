import { type Deployment, resources } from '@berth/api';
import { objectsOf, withInlineValues } from '@berth/stack';
import { realWorld } from '@berth/world';
import { Command } from 'commander';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { stackCommand } from '../src/commands/stack-command.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());
const { client } = cluster;

/** Runs `berth stack`, and returns its output. */
async function stack(line: string): Promise<string> {
  const [command, terminal] = [new Command('stack').enablePositionalOptions().exitOverride(), recordingTerminal()];
  let code: number | undefined;
  stackCommand(command, {
    terminal,
    world: realWorld,
    async withClient(work) {
      code = await work(client);
    },
  });
  await command.parseAsync(line.split(' '), { from: 'user' });
  const output = Object.values(terminal.take()).flat().join('\n');
  expect(code, output).toBe(0);
  return output;
}

async function variablesOf(namespace: string): Promise<readonly (string | undefined)[] | undefined> {
  const web = await client.json<Deployment>({ path: `/apis/apps/v1/namespaces/${namespace}/deployments/web` });
  const secrets = await objectsOf({ client, namespace }, resources.secrets);
  return web.spec.template.spec?.containers.flatMap((each) =>
    withInlineValues(each, secrets).env?.map(({ value }) => value),
  );
}

test('production and staging have their own settings, which outlive the stack and stay out of the history', async () => {
  const first = process.cwd();
  onTestFinished(() => process.chdir(first));
  process.chdir(`${cluster.dataDir}/..`);
  await cluster.file('compose.yaml', 'services: {web: {image: web, restart: always, environment: {KEY: $KEY}}}');
  await cluster.file('prod.yaml', 'services: {web: {environment: {KEY: prod-$KEY}}}');
  await cluster.file('prod.env', 'KEY=hunter1');
  await stack('env import blog prod.env');
  await stack('env use blog -f compose.yaml -c prod.yaml --profile metrics');
  await Promise.all(['KEY=hunter2', 'A=hunter', 'B=hunter'].map((each) => stack(`env set staging ${each}`)));
  for (const name of ['blog', 'staging']) await stack(`deploy ${name} --no-wait`);
  expect([await variablesOf('blog'), await variablesOf('staging')]).toEqual([['prod-hunter1'], ['hunter2']]);
  await stack('env unset staging A');
  expect(await stack('env ls staging')).toMatch(/FROM\nB +\*\*\* +-\nKEY/);
  await stack('env use blog --no-profiles');
  expect(await stack('env list blog')).toContain('Compose files: compose.yaml, prod.yaml\nProfiles: none');

  const history = JSON.stringify(await client.json({ path: '/berth/v1/history', query: { namespace: 'staging' } }));
  expect(history).toContain('staging.settings');
  expect(history + (await stack('history blog -o json'))).not.toMatch(/hunter|eyJmaWxlcy/);

  expect(await stack('rm blog --volumes')).toContain('`berth stack env rm blog` deletes them');
  expect(await stack('env ls blog')).toContain('KEY');
  expect(await stack('env rm blog --yes')).toContain('namespace/blog deleted');
});

test('a second stack from the same directory on the server does not get the data of the first', async () => {
  const file = await cluster.file(
    'data.yaml',
    // No agent runs here that could take snapshots.
    'x-berth-snapshots: false\nservices: {db: {image: db, restart: always, volumes: ["./data:/data"]}}',
  );
  const deploy = (name: string) => stack(`deploy ${name} -c ${file} --no-wait`);
  expect(await deploy('shop')).not.toContain('has the data of');
  await expect(deploy('reader')).rejects.toThrow(/nothing was changed: .*--accept shared-directory:/);
  expect(await deploy('reader --accept shared-directory')).toMatch(/Warning: .*data has the data of the stack shop,/);
  for (const name of ['shop', 'reader']) expect(await deploy(name)).not.toContain('has the data of');
});
