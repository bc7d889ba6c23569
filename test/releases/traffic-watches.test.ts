import { resources } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import type { HealthProblem } from '@berth/api/health';
import { releaseOccurrences } from '@berth/api/timeline';
import { expect, test } from 'vitest';
import { showHistory } from '../../packages/cli/src/stack/stack-history.ts';
import { startStack, stopStack } from '../../packages/cli/src/stack/stack-stop.ts';
import { showStack } from '../../packages/cli/src/stack/stack-tables.ts';
import { shop as copiedShop, openShop } from './copied-shop.ts';
import { StackUser } from './stack-user.ts';
import { usualVisit, VisitedSite } from './visited-site.ts';

const waiting = { wait: true, timeoutSeconds: 90 };
const db = { image: 'db:1', restart: 'always' };

function shop(tag: string, web: object = {}, others: object = {}) {
  const site = { image: `web:${tag}`, restart: 'always', 'x-berth-host': { host: 'shop.test', port: 80 } };
  return { services: { db, web: { ...site, depends_on: ['db'], ...web }, ...others } };
}

const migrating = (tag: string, migration: string) =>
  shop(
    tag,
    { depends_on: { migrate: { condition: 'service_completed_successfully' } } },
    { migrate: { image: `migrate:${migration}` } },
  );

async function openSite(first = shop('1')) {
  const user = await StackUser.open();
  const { cluster } = user;
  const site = new VisitedSite(cluster);
  await user.deploy(first);
  expect(user.output).not.toContain('watches');
  await cluster.world.runFor(60_000);
  const releaseOf = (number: number) =>
    cluster.list(resources.stackReleases).find(({ status }) => status?.release === number);
  return {
    ...{ user, site, releaseOf },
    pass: (seconds: number) => cluster.world.runFor(seconds * 1_000),
    watchOf: (number: number) => releaseOf(number)?.status?.traffic,
    async problems(): Promise<readonly HealthProblem[]> {
      const { problems } = await cluster.client.json<{ problems: HealthProblem[] }>({ path: '/berth/v1/health' });
      return problems.filter(({ code }) => code.startsWith('Release'));
    },
  };
}

test('a release that breaks only POST requests is withdrawn within 30 s, and says so everywhere', async () => {
  const { pass, problems, releaseOf, site, user } = await openSite();
  expect(await user.deploy(shop('2-bad'))).toBe(0);
  expect(user.output).toContain('for ten minutes, and this command does not wait for that');
  expect(user.output).toContain('it returns to release 1');
  const watched = releaseOf(2);
  await pass(90);
  const times = site.records.filter(({ status }) => status === 500).map(({ time }) => Date.parse(time));
  expect(Math.max(...times) - Math.min(...times)).toBeLessThan(30_000);
  expect(user.running).toEqual(['db:1', 'web:1']);
  const cause = /was withdrawn, because .* \(POST shop.test\/orders\/\*: \d+ of \d+, and 0 of \d+ before\)/;
  expect(await problems()).toMatchObject([{ code: 'ReleaseWithdrawn', message: expect.stringMatching(cause) }]);
  for (const show of [showHistory, showStack]) {
    user.reset();
    await show(user.context, {});
    expect(user.output).toMatch(cause);
    if (show === showHistory) expect(user.output).toMatch(/^2 +withdrawn .*\n3 \(automatic rollback to 1\) +served/m);
  }
  const [before, after] = [watched, releaseOf(2)];
  expect(before && after && releaseOccurrences(before, after).map(({ text }) => text)).toEqual([
    'release 2 by admin was withdrawn, because requests that worked before it have failed. The stack has returned to release 1',
  ]);
  await expect(user.rollBack()).rejects.toThrow('has no earlier release');

  await user.deploy(shop('3-bad'));
  expect(await problems()).toEqual([]);
  await pass(30);
  expect([user.running, releaseOf(5)?.status?.traffic]).toEqual([['db:1', 'web:1'], undefined]);
});

test('a withdrawal is not followed by another if the errors continue', async () => {
  const { pass, site, user } = await openSite();
  await user.deploy(shop('2'));
  site.visit = (count) => usualVisit(count, '-bad');
  await pass(120);
  expect(await user.history()).toBe('1 served, 2 served, 3 served');
});

test.each([
  ['a migration', migrating('1', '1'), [migrating('2-bad', '2')], 'migrate may have changed the data in release 2'],
  [
    'the migration of a failed attempt',
    migrating('1', '1'),
    [migrating('2-crash', '2'), migrating('3-bad', '2')],
    'migrate may have changed the data in release 2',
  ],
  [
    'failure_action: pause',
    shop('1'),
    [shop('2-bad', { deploy: { update_config: { failure_action: 'pause' } } })],
    'web has "failure_action: pause"',
  ],
])('after %s, the cluster notifies with a command that works', async (_, first, files, obstacle) => {
  const { pass, problems, user } = await openSite(first);
  for (const file of files) await user.deploy(file, { timeoutSeconds: 900 });
  expect(user.output).toContain(`notifies you, but does not return to release 1, because ${obstacle}`);
  await pass(30);
  expect(user.running.at(-1)).toMatch(/-bad$/);
  const action = expect.stringContaining('"berth stack rollback shop 1 -n shop"');
  expect(await problems()).toMatchObject([
    { code: 'ReleaseFailing', message: expect.stringContaining(obstacle), action },
  ]);
  expect([await user.rollBack({ number: 1 }), user.running.at(-1), await problems()]).toEqual([0, 'web:1', []]);
});

test('a rehearsal names the untried requests, and lets a release with a migration be withdrawn', async () => {
  const { cluster, list, run } = await openShop();
  // The secret of this shop is its file, and a changed secret would need an acceptance.
  const file = (version: number) => ({ ...copiedShop(version), secrets: { key: { environment: 'PATH' } } });
  await run(file(1));
  const site = new VisitedSite(cluster);
  site.visit = (count, image) => usualVisit(count, image === 'app:2' ? '-bad' : '');
  await cluster.world.runFor(60_000);
  const { output } = await run(file(2), { rehearse: true });
  expect(output).toMatch(/pages +not checked: POST shop.test\/orders\/\* \(\d+ %\); .* tried the paths of 60 %/);
  await cluster.world.runFor(60_000);
  expect(list(resources.stackReleases).map(({ status }) => status?.traffic)).toContainEqual(
    expect.objectContaining({ state: 'Withdrawn' }),
  );
});

test('a service with a volume does not return from a new image', async () => {
  const { cluster, run } = await openShop();
  new VisitedSite(cluster);
  const { output } = await run(copiedShop(1, { db: { image: 'db:2', restart: 'always', volumes: ['data:/data'] } }));
  expect(output).toContain('does not return to release 1, because db may have changed the data in release 2');
});

test('a rollback that needs an acceptance is left to the user', async () => {
  const file = (tag: string) => ({
    ...shop(tag, { secrets: ['token'] }),
    secrets: { token: { file: 'token' } },
    'x-token': tag,
  });
  const { pass, problems, user } = await openSite(file('1'));
  await user.deploy(file('2-bad'));
  await pass(30);
  const action = expect.stringContaining('shop 1 -n shop --accept earlier-secret');
  expect([user.running.at(-1), await problems()]).toMatchObject(['web:2-bad', [{ code: 'ReleaseFailing', action }]]);
});

test('scanners and old errors do not keep a release from passing, and the watch then ends', async () => {
  const { pass, problems, site, user, watchOf } = await openSite();
  site.visit = (count, image) =>
    count % 2 === 0 && image === 'web:2'
      ? { client: `203.0.113.${count % 9}`, method: 'GET', path: '/.env', status: 500 }
      : usualVisit(count, '-bad');
  await pass(20);
  await user.deploy(shop('2'));
  await pass(620);
  expect([watchOf(2)?.state, user.running.at(-1), await problems()]).toEqual(['Passed', 'web:2', []]);
  const { questions } = site;
  await pass(60);
  expect(site.questions).toBe(questions);
});

test('the errors of a maintenance page are accepted', async () => {
  const { pass, problems, user } = await openSite();
  await user.deploy(shop('2-bad', { deploy: { update_config: { failure_action: 'continue' } } }));
  await pass(60);
  expect([user.running.at(-1), await problems()]).toEqual(['web:2-bad', []]);
});

test('one visitor alone causes no return', async () => {
  const { pass, site, user, watchOf } = await openSite();
  await user.deploy(shop('2'));
  site.visit = (count) => ({ ...usualVisit(count, '-bad'), client: '198.51.100.1' });
  await pass(620);
  expect([watchOf(2), user.running.at(-1)]).toMatchObject([
    { state: 'NotJudged', message: expect.stringContaining('one visitor') },
    'web:2',
  ]);
});

test('the errors of a stopped database cause no return', async () => {
  const { pass, site, user, watchOf } = await openSite();
  await user.deploy(shop('2'));
  site.visit = (count) => usualVisit(count, user.running.includes('db:1') ? '' : '-bad');
  await stopStack(user.context, ['db'], waiting);
  await pass(120);
  await startStack(user.context, ['db'], waiting);
  await pass(500);
  const message = 'requests have failed, but db, which the release has not changed, was down';
  expect([watchOf(2), user.running.at(-1)]).toMatchObject([{ state: 'NotJudged', message }, 'web:2']);
});

test.each([3, 12, 14, 16])('a new leader after %i s withdraws the release once', async (seconds) => {
  const { pass, user, watchOf } = await openSite();
  await user.deploy(shop('2-bad'));
  await pass(seconds - 2);
  await user.cluster.replaceLeader(2_000);
  await pass(40);
  expect([watchOf(2), await user.history()]).toMatchObject([
    { state: 'Withdrawn', paths: [{}] },
    '1 served, 2 served, 3 served',
  ]);
});

test('a later release ends the watch, and deploys that change nothing do not', async () => {
  const { pass, site, user, watchOf } = await openSite();
  await user.deploy(shop('2'));
  await user.deploy(shop('3'));
  expect([user.output.includes('waiting:'), watchOf(2)?.state]).toEqual([false, 'Superseded']);
  for (let count = 0; count < 6; count++) await user.deploy(shop('3'));
  site.visit = (count, image) => usualVisit(count, image === 'web:3' ? '-bad' : '');
  await pass(40);
  expect(user.running.at(-1)).toBe('web:2');
});

test('a log that is off, incomplete or forbidden gives no pass', async () => {
  const { pass, site, user, watchOf } = await openSite();
  site.gaps = { isOff: true };
  await user.deploy(shop('2'));
  expect(user.output).toContain('Release 2 was not judged by its requests: the request log is off');
  site.gaps = { unreachable: [{ node: 'node-9', reason: 'it is not ready' }] };
  await user.deploy(shop('3'));
  await pass(620);
  expect(watchOf(3)).toMatchObject({ state: 'NotJudged', message: expect.stringContaining('node-9') });
  await user.deploy(shop('4'));
  user.cluster.releaseResponseOf = () => {
    throw new ApiFailure(403, 'Forbidden', 'no access');
  };
  await pass(5);
  expect(watchOf(4)).toMatchObject({ state: 'NotJudged', message: 'its requests cannot be read: no access' });
});
