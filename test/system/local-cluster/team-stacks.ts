import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { attempt, root, run } from '../support/command.ts';
import { image } from '../support/test-image.ts';

const built = 'berth.test/team-web';
const files = {
  Dockerfile: `FROM ${image}
RUN mkdir -p /etc /state && echo app:x:1234:1234::/:/bin/sh >> /etc/passwd && echo video:x:44: >> /etc/group
VOLUME /state
HEALTHCHECK --interval=1s --retries=60 CMD wget -q -O - http://127.0.0.1:8080/healthz
`,
  'compose.yaml': `
services:
  db.main: {build: ., image: ${built}, stop_grace_period: 1s}
  web:
    image: ${built}
    user: app
    group_add: [video]
    tmpfs: [/state]
    init: true
    command: [sleep, "3600"]
    healthcheck: {test: "wget -q -O - http://db.main:8080", start_period: 60s, start_interval: 1s}
    depends_on: {db.main: {condition: service_healthy}}
`,
};

/** A user with the role `edit` in one namespace uses stacks and local images. */
export function teamStacks(cluster: Cluster): void {
  let directory = '';
  const asTeam = (command: string) =>
    attempt('bash', ['-o', 'pipefail', '-c', command], {
      cwd: directory,
      env: { KUBECONFIG: join(directory, 'kubeconfig'), NO_COLOR: '1', PATH: `${root}:${process.env['PATH']}` },
    });
  let commands: readonly string[] = [];
  const runDocumented = async (some: readonly string[]): Promise<void> => {
    for (const command of some) expect({ command, ...(await asTeam(command)) }).toMatchObject({ command, code: 0 });
  };

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'berth-team-stack-'));
    for (const [name, content] of Object.entries(files)) await writeFile(join(directory, name), content);
    await cluster.kubectl.run('create', 'namespace', 'team');
    await cluster.kubectl.run('create', 'rolebinding', 'dev', '-n', 'team', '--clusterrole=edit', '--user=dev');
    await writeFile(join(directory, 'kubeconfig'), await cluster.berth('user', 'add', 'dev'));
    commands =
      /^## Commands\n[\s\S]*?```sh\n([^`]+)\n```/m
        .exec(await readFile(join(root, 'docs/reference/stacks.md'), 'utf8'))?.[1]
        ?.split('\n') ?? [];
  });
  afterAll(async () => {
    await cluster.kubectl.run('delete', 'namespace', 'team', '--wait=false');
    const names = (await run('docker', ['images', '--format', '{{.Repository}}:{{.Tag}}'])).split('\n');
    await attempt('docker', [
      'rmi',
      ...names.filter((name) => /^berth\.local\/team[/:]/.test(name) || name.startsWith(built)),
    ]);
    await rm(directory, { recursive: true });
  });

  test('a stack is built and deployed, with the user, VOLUME and HEALTHCHECK of its image and a name with a dot', async () => {
    await runDocumented(commands.slice(0, 2));
    const status = await cluster.kubectl.run('exec', '-n', 'team', 'deployment/web', '--', 'cat', '/proc/self/status');
    expect(status).toMatch(/^Uid:\s+1234\b[\s\S]*^Groups:.*\b44\b/m);
    expect(await cluster.kubectl.run('get', 'pvc', '-n', 'team', '-o', 'name')).toMatch(
      /^persistentvolumeclaim\/db-main-state-\w+\n$/,
    );
  });

  test('the other documented commands work', async () => {
    expect(commands.at(-1)).toContain('stack rm');
    await runDocumented(commands.slice(2));
  });

  test('an image is loaded only under a name of the namespace, regardless of the name in its archive', async () => {
    expect((await asTeam(`berth image load ${image} -n team`)).stdout).toContain(`berth.local/team/${image} is on`);
    const [node] = await cluster.nodes();
    const send = (namespace: string, name: string) => {
      const path = `/apis/images.berth.dev/v1/namespaces/${namespace}/nodeimages/${node?.name}/load?name=${name}`;
      return cluster.kubectl.attempt(['create', '--as=dev', '--raw', path, '-f', join(directory, 'image.tar')]);
    };
    await run('docker', ['tag', image, `${built}:inside`]);
    await run('docker', ['save', '--output', join(directory, 'image.tar'), `${built}:inside`]);
    await run('docker', ['rmi', `${built}:inside`]);
    expect((await send('default', 'berth.local/default/raw:1')).stderr).toContain('Forbidden');
    expect((await send('team', 'berth.local/default/raw:1')).stderr).toContain('must be berth.local/team/NAME:TAG');
    expect(await send('team', 'berth.local/team/raw:1')).toMatchObject({ code: 0 });
    expect((await asTeam('berth image ls -n team')).stdout).toMatch(/^berth\.local\/team\/raw:1 /m);
    expect((await attempt('docker', ['image', 'inspect', `${built}:inside`])).code).toBe(1);
  });
}
