import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { root, run } from '../support/command.ts';
import { image } from '../support/test-image.ts';

const repository = {
  'compose.yaml': `
x-app: &app {image: ${image}, env_file: .env, volumes: ["./data:/data", "./app.conf:/app.conf:ro"]}
services:
  app: {<<: *app, restart: always, stop_grace_period: 1s, deploy: {update_config: {monitor: 0s}}}
  manage: {<<: *app, profiles: [tools], command: [sh, -c, 'echo $$KEY $$STAGE; cat /data/orders']}
`,
  'compose.override.yaml': 'services: {app: {ports: ["18081:8080"]}}',
  'compose.prod.yaml': 'services: {manage: {environment: {STAGE: production}}}',
  'app.conf': 'workers 2',
};

/** The command takes a machine without the address of a node for another machine. */
const elsewhere = 'require("os").networkInterfaces = () => ({}); require("module").syncBuiltinESMExports();';

/** One commit is deployed from the server and from other machines. */
export function stackCheckouts(cluster: Cluster): void {
  let directory = '';
  const shell = (checkout: string, script: string): Promise<string> =>
    run('sh', ['-ec', script], {
      cwd: join(directory, checkout),
      env: {
        PATH: `${root}:${process.env['PATH']}`,
        KUBECONFIG: cluster.kubeconfig,
        ...(checkout !== 'server' && { NODE_OPTIONS: `--require ${join(directory, 'elsewhere.cjs')}` }),
      },
    });
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'berth-checkouts-'));
    await writeFile(join(directory, 'elsewhere.cjs'), elsewhere);
    for (const checkout of ['server', 'ann', 'bob', 'pipeline']) {
      await mkdir(join(directory, checkout));
      const own = checkout === 'pipeline' ? {} : { '.env': `KEY=${checkout}\n` };
      for (const [name, text] of Object.entries({ ...repository, ...own }))
        await writeFile(join(directory, checkout, name), text);
    }
  });
  afterAll(async () => {
    await cluster.kubectl.attempt(['delete', 'namespace', 'notes']);
    await rm(directory, { recursive: true });
  });

  test('with stored settings, no deploy after the first changes anything, and a task has the data', async () => {
    await shell(
      'server',
      `echo KEY=live | berth stack env import notes -
      berth stack env use notes -c compose.yaml -c compose.prod.yaml
      berth stack deploy notes
      berth stack exec notes app sh -c 'echo teapot >/data/orders'`,
    );
    const versions = () =>
      cluster.kubectl.run(
        ...['get', 'deployments,services,configmaps,secrets,pvc,pods', '-n', 'notes', '-o'],
        'jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {.metadata.generation}{"\\n"}{end}',
      );
    const before = await versions();
    for (const checkout of ['ann', 'bob', 'pipeline', 'server'])
      expect(await shell(checkout, 'berth stack deploy notes 2>&1'), checkout).not.toMatch(
        /Warning(?!: the data of .* has no recent backup on another disk)|configured/,
      );
    expect(await versions()).toBe(before);
    expect(await readFile(join(directory, 'server/data/orders'), 'utf8')).toBe('teapot\n');
    expect(await shell('pipeline', 'berth stack run notes manage')).toBe('live production\nteapot\n');
  });
}
