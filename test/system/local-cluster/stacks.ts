import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { run } from '../support/command.ts';
import { httpGet } from '../support/http-get.ts';
import { image, newerImage } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const port = 18_080;
const url = `http://localhost:${port}/`;
const requestGapMs = 10;

/** A typical Compose file. */
function composeFile(webImage: string): string {
  return `
services:
  web:
    image: ${webImage}
    ports: ["${port}:8080"]
    depends_on:
      my_db: {condition: service_healthy}
      setup: {condition: service_completed_successfully}
    deploy: {replicas: 2, update_config: {order: start-first}}
    secrets: [password]
    ulimits: {nofile: 4321}
  my_db:
    image: ${image}
    environment: {PORT: 5432}
    volumes: ["data:/data", "/tmp/www"]
    healthcheck: {test: "wget -q -O - http://my_db:5432/healthz", interval: 2s}
  setup:
    image: ${image}
    command: sh -c "echo $\${WHO:-nobody} was here"
    environment: [WHO]
volumes: {data: }
secrets: {password: {file: password.txt}}
`;
}

/** Without a health check, a new replica would get requests as soon as it runs, possibly before it listens. */
const smallerFile = `
services:
  web:
    image: ${newerImage}
    ports: ["${port}:8080"]
    deploy: {replicas: 2, update_config: {order: start-first}}
    healthcheck: {test: "wget -q -O - http://127.0.0.1:8080/healthz", start_period: 30s, start_interval: 1s}
`;

/** Tests of `berth stack`, which deploys Compose files. */
export function stacks(cluster: Cluster): void {
  let directory = '';
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'berth-stack-'));
    await writeFile(join(directory, 'password.txt'), 'swordfish');
    await writeFile(join(directory, '.env'), 'WHO=somebody');
  });
  afterAll(async () => {
    await cluster.attemptBerth(['stack', 'rm', 'blog', '--volumes']);
    await rm(directory, { recursive: true });
  });
  const file = (): string => join(directory, 'compose.yaml');
  const deploy = async (content: string) => {
    await writeFile(file(), content);
    return cluster.attemptBerth(['stack', 'deploy', '-c', file(), 'blog']);
  };
  const answer = (): Promise<string> => run('curl', ['--silent', '--fail', url]);
  const inWeb = (script: string): Promise<string> =>
    cluster.kubectl.run('exec', '-n', 'blog', 'deployment/web', '--', 'sh', '-c', script);

  test('deploy returns when everything is ready, and the published port responds', async () => {
    const { code, stderr, stdout } = await deploy(composeFile(image));
    expect({
      code,
      lines: stderr
        .replace(/ Pass --verbose.*/, '')
        .trimEnd()
        .split('\n'),
    }).toEqual({
      code: 0,
      lines: [
        'Note: Berth differs from Compose in health checks, restarts, one-off services, edited secrets and anonymous volumes.',
        expect.stringMatching(/^Warning: the data of .* has no recent backup on another disk/),
      ],
    });
    expect(stdout).toMatch(/✓ setup: done[\s\S]*✓ web: 2\/2 ready[\s\S]*web is available at /);
    expect(await answer()).toMatch(/^web-\S+ version 1\n$/);
    expect(await cluster.berth('stack', 'logs', 'blog', 'setup')).toMatch(/^setup-\S+ \| somebody was here\n$/);
  });

  test('services resolve each other by their Compose names, and have their secrets and limits', async () => {
    expect(await inWeb('wget -q -O - http://my_db:5432')).toMatch(/^my-db-\S+ version 1\n$/);
    expect(await inWeb('cat /etc/resolv.conf')).toContain('nameserver 127.0.0.11\n');
    expect(await inWeb('wget -q -O - http://blog-my_db-1.blog_default:5432')).toMatch(/^my-db-/);
    expect(await inWeb('cat /run/secrets/password; ulimit -n')).toBe('swordfish4321\n');
  });

  test('an update causes no downtime and deletes removed services, but keeps their volumes', async () => {
    await cluster.kubectl.run('exec', '-n', 'blog', 'deployment/my-db', '--', 'touch', '/data/mine');
    let isOver = false;
    const update = deploy(smallerFile).finally(() => {
      isOver = true;
    });
    for (; !isOver; await pause(requestGapMs)) expect((await httpGet(url, 10_000)).status).toBe(200);
    const { code, stdout } = await update;
    expect(code).toBe(0);
    expect(stdout).toContain('deployment.apps/my-db deleted: it is no longer in the file');
    // The last old replica may still be terminating.
    await until({
      what: 'the new version answers',
      withinMs: 30_000,
      poll: answer,
      condition: (page) => /version 2/.test(page),
    });
    await deploy(composeFile(newerImage));
    expect(await cluster.kubectl.run('exec', '-n', 'blog', 'deployment/my-db', '--', 'ls', '/data')).toBe('mine\n');
  });

  test('rm keeps the volumes unless --volumes is given', async () => {
    expect(await cluster.berth('stack', 'rm', 'blog')).toContain('volumes and their data were kept: data');
    expect(await cluster.kubectl.run('get', 'pods,services', '-n', 'blog', '-o', 'name')).toBe('');
    expect(await cluster.berth('stack', 'rm', 'blog', '--volumes')).toContain('namespace/blog deleted');
  });
}
