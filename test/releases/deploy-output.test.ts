import type { HealthResponse } from '@berth/api/health';
import { lastLinesOf } from '@berth/stack';
import { expect, test } from 'vitest';
import { removeStack } from '../../packages/cli/src/stack/stack-removal.ts';
import { rollBackStack } from '../../packages/cli/src/stack/stack-rollback.ts';
import { showStack } from '../../packages/cli/src/stack/stack-tables.ts';
import { digest, otherDigest } from '../support/image-forms.ts';
import { Checkouts } from './checkouts.ts';

const server = { restart: 'always' };
const web = { ...server, image: 'web:1', environment: { KEY: 'hunter2' }, 'x-berth-host': 'blog.test' };
const db = { ...server, image: 'db:1', volumes: ['db_data:/data'] };
const worker = { ...server, image: 'worker:1' };
const volumes = { db_data: {} };

/** Deploys on a terminal, and returns what the command has printed. */
async function deployed(
  team: Checkouts,
  file: object,
  flags: Parameters<Checkouts['deploy']>[0] = {},
): Promise<string> {
  team.enter('laptop', { 'compose.yaml': file });
  expect(await team.deploy(flags, 'yes'), team.user.output).toBe(0);
  return team.user.output;
}

const changesIn = (output: string): readonly string[] => output.match(/(?<=^ {2})[-+~] .*/gm) ?? [];
const objectName = /\b(?:deployment|service|ingress|networkpolicy|persistentvolumeclaim|secret)[\w.]*\//;

test('a terminal shows the services, host names, ports and volumes that change, and no object', async () => {
  const team = await Checkouts.open();
  const first = await deployed(team, { services: { web, db, worker }, volumes });
  expect(changesIn(first)).toEqual([
    '+ service web',
    '+ service db',
    '+ service worker',
    '+ host blog.test',
    '+ volume db_data',
  ]);
  expect(await deployed(team, { services: { web, db, worker }, volumes })).toContain('No service, host name, port');

  const next = {
    web: { ...web, image: 'web:2', environment: { KEY: 'hunter3' }, 'x-berth-host': 'news.test' },
    db: { ...db, volumes: [], ports: ['5432:5432'] },
  };
  const expected = [
    '~ service web restarts: new image web:2, variable KEY; its routes change',
    '~ service db restarts: files at /data, ports',
    '- service worker',
    '+ host news.test',
    '- host blog.test',
    '+ port 5432 of db',
    '- volume db_data is no longer mounted; its data stays',
  ];
  expect(changesIn(await deployed(team, { services: next }, { dryRun: true }))).toEqual(expected);
  const update = await deployed(team, { services: next });
  expect(changesIn(update)).toEqual(expected);
  expect(first + update).not.toMatch(objectName);
  expect(first + update).not.toContain('hunter');
});

test('a change without a restart, and a restart without a change, have their reason', async () => {
  const team = await Checkouts.open();
  await deployed(team, { services: { worker } });
  const scaled = { services: { worker: { ...worker, scale: 2 } } };
  expect(changesIn(await deployed(team, scaled))).toEqual(['~ service worker 1 → 2 replicas']);
  expect(changesIn(await deployed(team, scaled, { forceRecreate: true }))).toEqual([
    expect.stringContaining('because of --force-recreate'),
  ]);
});

test('--verbose adds the objects, and a script gets both', async () => {
  const team = await Checkouts.open();
  expect(await deployed(team, { services: { web } }, { verbose: true })).toMatch(
    /\+ service web.*^service\/web created/ms,
  );
  team.enter('laptop', { 'compose.yaml': { services: { web, worker } } });
  await team.deploy();
  expect([changesIn(team.user.output), team.user.output]).toEqual([
    ['+ service worker'],
    expect.stringMatching(/^service\/worker created/m),
  ]);
});

test('a typical file gets one note and no warning, and --verbose has the details', async () => {
  const team = await Checkouts.open();
  const typical = { image: 'db:1', healthcheck: { test: ['CMD', 'true'] }, logging: { driver: 'local' } };
  const output = await deployed(team, { services: { db: typical } });
  expect(output).toMatch(/^Note: Berth differs from Compose in `logging`, health checks and restarts\. .*stacks\.md$/m);
  expect(output).not.toContain('Warning: compose.yaml');
  expect(await deployed(team, { services: { db: typical } }, { verbose: true })).toMatch(
    /^Warning: .*\[health-checks\]$/m,
  );
});

test('a warning of a broken site comes before the first change, under a heading, with one remedy', async () => {
  const team = await Checkouts.open();
  const proxy = { ...server, image: 'traefik:v3', volumes: ['/var/run/docker.sock:/var/run/docker.sock'] };
  const app = {
    ...server,
    image: 'web:1',
    domainname: 'test',
    labels: ['traefik.http.routers.app.rule=Host(`a.test`)'],
  };
  const output = await deployed(team, { services: { proxy, app } }, { wait: false, yes: true });
  expect(output).toMatch(/^Warning: .*domainname/m);
  expect(output).toMatch(
    /\n\n!! This can break a site, expose it or lose data:\nWarning: .*will be down.*remove that service.*\nThe rollout has begun/,
  );
  expect(output).not.toContain('engine-containers');
});

test('a password that comes or goes is named, and its loss is a danger of a deploy and of a rollback', async () => {
  const team = await Checkouts.open();
  const login = { host: 'blog.test', basic_auth: { user: 'team', secret: 'password' } };
  const guarded = { services: { web: { ...web, 'x-berth-host': login } }, secrets: { password: { file: 'password' } } };
  team.enter('laptop', { password: 'hunter4' });
  await deployed(team, { services: { web } });
  const added = await deployed(team, guarded);
  expect([changesIn(added), added]).toEqual([
    expect.arrayContaining(['+ password of blog.test']),
    expect.not.stringContaining('!!'),
  ]);

  const { context } = team.user;
  const onTerminal = { ...context, terminal: { ...context.terminal, isInteractive: true } };
  team.user.reset();
  await rollBackStack(onTerminal, { dryRun: true, isBrief: true, timeoutSeconds: 90, wait: true, yes: false });
  expect(team.user.output).toMatch(/- password of blog\.test.*!! .*blog\.test would be served without its password/s);
  expect(team.user.output).not.toContain('nginx.ingress');

  team.enter('laptop', { 'compose.yaml': { services: { web } } });
  await team.deploy({ yes: true });
  expect(team.user.output).toMatch(/!! .*\nWarning: blog\.test would be served without its password/);
});

test('a removal on a terminal names the services and volumes', async () => {
  const team = await Checkouts.open();
  await deployed(team, { services: { web, db }, volumes });
  const { context } = team.user;
  team.user.reset();
  await removeStack({ ...context, terminal: { ...context.terminal, isInteractive: true } }, { volumes: true });
  const lines = team.user.output.match(/^(?!namespace).* deleted$/gm);
  expect(lines?.sort()).toEqual(['service db deleted', 'service web deleted', 'volume db_data deleted']);
});

test("the problems of a service name the stack's commands", async () => {
  const team = await Checkouts.open();
  team.enter('laptop', { 'compose.yaml': { services: { web: { ...web, image: 'web:crash' } } } });
  await team.deploy();
  await team.user.cluster.world.runFor(180_000);
  const { problems } = await team.user.context.client.json<HealthResponse>({ path: '/berth/v1/health' });
  const actions = problems.filter(({ subject }) => subject.kind === 'Deployment').map(({ action }) => action);
  expect(actions).toContainEqual(expect.stringContaining(`"berth stack logs ${team.user.context.stack} web"`));
  expect(actions.join()).not.toMatch(/kubectl|berth describe|berth logs/);
});

test('the summary of a rollback does not say that a migration runs', async () => {
  const team = await Checkouts.open();
  for (const tag of ['1', '2']) {
    const depends_on = { migrate: { condition: 'service_completed_successfully' } };
    const services = { web: { ...server, image: `web:${tag}`, depends_on }, migrate: { image: `migrate:${tag}` } };
    team.enter('laptop', { 'compose.yaml': { services } });
    expect(await team.deploy()).toBe(0);
  }
  const { context } = team.user;
  const onTerminal = { ...context, terminal: { ...context.terminal, isInteractive: true } };
  team.user.reset();
  await rollBackStack(onTerminal, { dryRun: true, isBrief: true, timeoutSeconds: 90, wait: true, yes: false });
  expect(team.user.output).toContain('service migrate changes, but does not run');
});

test('a terminal asks before a stack is removed with its volumes', async () => {
  const team = await Checkouts.open();
  await deployed(team, { services: { web, db }, volumes });
  const remove = (answer: string, yes: boolean) =>
    team.answering(answer, (context) => removeStack(context, { volumes: true, yes }));
  expect([await remove('no', false), team.hosts]).toEqual([1, ['blog.test']]);
  expect([await remove('no', true), team.hosts]).toEqual([0, []]);
});

test('a new image is shown with its digest if no tag tells it from the old one', async () => {
  const team = await Checkouts.open();
  const changeTo = async (image: string) =>
    /new image (\S+)/.exec(await deployed(team, { services: { worker: { ...worker, image } } }))?.[1];
  await changeTo('host:5000/web:1');
  expect(await changeTo(`host:5000/web:2@${digest}`)).toBe('host:5000/web:2');
  expect(await changeTo(`host:5000/web:2@${otherDigest}`)).toBe('host:5000/web:2@sha256:5678cdef5678');
  expect(await changeTo(`host:5000/web@${digest}`)).toBe('host:5000/web@sha256:1234abcd1234');
});

test('after a failed migration, the list of services shows that the previous version serves', async () => {
  const team = await Checkouts.open();
  const depends_on = { migrate: { condition: 'service_completed_successfully' } };
  for (const tag of ['1', 'crash'])
    await team.user.deploy(
      {
        services: { web: { ...server, image: `web:${tag.length}`, depends_on }, migrate: { image: `migrate:${tag}` } },
      },
      { timeoutSeconds: 900 },
    );
  team.user.reset();
  await showStack(team.user.context);
  expect(team.user.output).toMatch(/^web .*the previous version serves with 1/m);
});

test('a rollback that fails prints the way back', async () => {
  const team = await Checkouts.open();
  for (const image of ['web:1', 'web:2']) await team.user.deploy({ services: { web: { ...server, image } } });
  team.user.cluster.outdatedImage = 'web:1';
  expect(await team.user.rollBack()).not.toBe(0);
  expect(team.user.output).toContain(
    'To return to release 2 and keep the present data, run "berth stack rollback shop"',
  );
  expect([await team.user.rollBack(), team.user.running]).toEqual([0, ['web:2']]);
});

test.each([
  '    at frame',
  '\tfrom /gems/rack/builder.rb:116:in `new',
  '/gems/rack/builder.rb:116:in `new',
  '#12 /app/vendor/Kernel.php(144): handle',
])('the log lines of a failure keep the message above a long stack trace like %j', (frame) => {
  const frames = Array.from({ length: 80 }, (_, index) => `${frame}${index}`);
  const text = ['Error: no such table', ...frames, 'Node.js v24'].join('\n');
  expect(lastLinesOf(text)).toEqual(['Error: no such table', ...frames.slice(0, 3), 'Node.js v24']);
});

test('a deploy says that the new version is live before it has watched it for a crash', async () => {
  const team = await Checkouts.open();
  await deployed(team, { services: { web } });
  team.enter('laptop', { 'compose.yaml': { services: { web: { ...web, image: 'web:2' } } } });
  team.user.sleep = (ms) => team.user.cluster.world.runFor(ms);
  expect(await team.deploy()).toBe(0);
  expect(team.user.output).toMatch(/web: 0\/1 ready\n… web: the new version is live; watching it for 5 s\n/);
  expect(await team.deploy()).toBe(0);
  expect(team.user.output).not.toContain('is live');
});
