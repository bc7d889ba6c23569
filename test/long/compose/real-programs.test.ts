// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, dpkg-deb

// It also needs Debian 12, whose packages it downloads for the images. The tests run in order, on one stack.

import { join } from 'node:path';
import { freePort } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { makePackageImage } from '../../images/package-image.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { root, run } from '../../system/support/command.ts';
import { containerRuns, Docker } from '../../system/support/docker.ts';
import { httpGet } from '../../system/support/http-get.ts';
import { until } from '../../system/support/waiting.ts';
import { removeImages } from './comparison.ts';

const packages = {
  nginx: ['nginx'],
  postgres: ['postgresql-15'],
  redis: ['redis-server'],
  python: ['python3-psycopg2', 'python3-redis'],
};

const cluster = suiteWithCluster(async (each) => {
  for (const [name, own] of Object.entries(packages)) await makePackageImage(`berth.test/notes-${name}:1`, own);
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '2', '--port', '0');
});
afterAll(async () => {
  await cluster.down();
  for (const name of ['berth.test/notes-', 'notes-web']) await removeImages(name);
});

const variables = { PORT: String(await freePort()), VERSION: '1', CONNECTIONS: '20', MEMORY: '64mb' };
const containersOf = (container: string) => new Docker().runningOf({ namespace: 'notes', container });
let last = { rows: 0, counter: 0 };

async function deploy(changes: Partial<typeof variables>): Promise<void> {
  await run(join(root, 'berth'), ['stack', 'deploy', 'notes'], {
    cwd: join(import.meta.dirname, 'notes'),
    env: { ...cluster.environment, ...Object.assign(variables, changes) },
    timeoutMs: 400_000,
  });
}

/** A failed request may have written too, so the numbers can grow by more than one. */
async function expectNewNote(): Promise<void> {
  const { body } = await until({
    what: 'nginx answers with a new note',
    withinMs: 60_000,
    poll: () => httpGet(`http://127.0.0.1:${variables.PORT}/`, 10_000),
    condition: ({ status }) => status === 200,
  });
  const note = JSON.parse(body) as typeof last & { readonly version: string };
  expect(note.version).toBe(variables.VERSION);
  expect(note.rows).toBeGreaterThan(last.rows);
  expect(note.counter).toBeGreaterThan(last.counter);
  last = note;
}

test('the stack starts, and stores notes', async () => {
  await deploy({});
  for (let count = 0; count < 100; count++) await expectNewNote();
});

test.each([
  ['the web service', { VERSION: '2' }],
  ['PostgreSQL and Redis', { CONNECTIONS: '30', MEMORY: '128mb' }],
  ['all three', { VERSION: '3', CONNECTIONS: '40', MEMORY: '256mb' }],
])('after an update of %s, nginx serves without a restart, and the notes are kept', async (_, changes) => {
  const [proxy, db] = [await containersOf('nginx'), await containersOf('db')].map(containerRuns);
  await deploy(changes);
  await expectNewNote();
  expect(containerRuns(await containersOf('nginx'))).toEqual(proxy);
  expect(String(containerRuns(await containersOf('db'))) !== String(db)).toBe('CONNECTIONS' in changes);
});

test.each(['db', 'redis', 'web', 'nginx'])(
  '%s restarts in place after a crash, and the notes are kept',
  async (name) => {
    const [before] = await containersOf(name);
    if (before === undefined) throw new Error(`${name} does not run`);
    process.kill(before.State.Pid, 'SIGKILL');
    await until({
      what: `the container of ${name} runs again`,
      withinMs: 60_000,
      poll: () => containersOf(name),
      condition: ([after]) => after?.Id === before.Id && after.State.StartedAt !== before.State.StartedAt,
    });
    await expectNewNote();
  },
);

test('after a short loss of its node, PostgreSQL gets no second pod on its volume', async () => {
  const pods = (): Promise<string> =>
    cluster.kubectl.run('-n', 'notes', 'get', 'pods', '-l', 'berth.dev/service=db', '-o', 'name');
  const bindings = async () =>
    (await cluster.kubectl.run('-n', 'notes', 'get', 'events')).match(/assigned notes\/db-\S+/g)?.toSorted();
  const [original, before] = [await pods(), await bindings()];
  const node = await cluster.kubectl.run('-n', 'notes', 'get', original.trim(), '-o', 'jsonpath={.spec.nodeName}');
  for (const _round of [1, 2, 3]) {
    await cluster.dev('kill', node);
    await until({ what: 'db has a replacement', withinMs: 90_000, poll: pods, condition: (now) => now !== original });
    await cluster.dev('start', node);
    await until({
      what: 'only the original is left',
      withinMs: 180_000,
      poll: pods,
      condition: (now) => now === original,
    });
    await expectNewNote();
  }
  expect(await bindings()).toEqual(before);
});
