// Requires: root, restic, rsync

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type PersistentVolumeClaim, standbyTimeMs } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { eventually } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { deploy } from '../../src/stack/deploy.ts';
import { failOverStack, moveStack } from '../../src/stack/stack-move.ts';
import { DataCluster, rowsIn } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { commandIn, Team } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

const server = 'restart: always, healthcheck: {test: "true"}';
const standby = '{labels: {berth.dev/standby-interval: 1h}}';
const pathsOf = (team: Team) => cluster.running(team.name).flatMap(({ paths }) => paths);
const placesOf = (team: Team) => pathsOf(team).map((path) => `${/\/(n\d)\//.exec(path)?.[1]} ${rowsIn(path)}`);

async function write(team: Team, rows: string): Promise<void> {
  for (const path of pathsOf(team)) await writeFile(join(path, 'rows'), rows);
}

/** A later release is only submitted, and takes no snapshots, which a lost node would prevent. */
function deployTag(team: Team, tag: number, [data, cache, mounts]: readonly string[]): Promise<string> {
  const text = `x-berth-snapshots: ${tag === 1}
volumes: {db_data: ${data}, cache: ${cache}}
services:
  db: {image: "db:1", ${server}, volumes: ["db_data:/data"${mounts}]}
  redis: {image: "redis:1", ${server}, volumes: ["cache:/data"]}
  migrate: {image: "once:${tag}", restart: "no", depends_on: [db]}
  web: {image: "app:${tag}", ${server}, x-berth-host: ${team.name}.test, expose: [80], deploy: {update_config: {failure_action: continue}}, depends_on: {migrate: {condition: service_completed_successfully}}}`;
  return stackCommand(team, async (context) =>
    deploy(context, await projectOf(team, context, text), { ...waiting, wait: tag === 1 }),
  );
}

async function deployed(data: string, cache: string, mounts = ''): Promise<Team> {
  const team = await Team.create(cluster);
  await team.patch(team.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } });
  await mkdir(join(cluster.path(team.name), 'files'), { recursive: true });
  expect(await deployTag(team, 1, [data, cache, mounts])).toMatch(/exit 0$/);
  await write(team, 'copied');
  return team;
}

function untilCopied(team: Team, count: number): Promise<void> {
  return eventually(async () => {
    const { items } = await team.read<{ items: PersistentVolumeClaim[] }>(`${team.core}/persistentvolumeclaims`);
    expect(items.filter((claim) => standbyTimeMs(claim) !== undefined)).toHaveLength(count);
  }, 200);
}

test('stacks move, and fail over with the commands that their problems name', async () => {
  const [moving, whole, partial, bound] = [
    await deployed('{}', '{}'),
    await deployed(standby, standby),
    await deployed(standby, '{}'),
    await deployed(standby, standby, ', "./files:/files"'),
  ];
  await cluster.startNode('n2');

  expect(await bound.run(`berth stack move ${bound.name} --to n2`)).toMatch(
    new RegExp(`nothing was changed.*uses ./files. Run "berth stack protect ${bound.name}".*exit 1$`, 's'),
  );
  expect(await moving.run(`berth stack move ${moving.name} --to n9`)).toContain('there is no node n9');
  // The fixture has no proxy, and `stackCommand` requests no hosts.
  await stackCommand(moving, (context) => moveStack(context, { to: 'n2' }), /: (copying|switching|waiting)/);
  const moved = await stackCommand(moving, (context) => moveStack(context, { to: 'n2' }));
  expect(moved).toMatch(/exit 0$/);
  await eventually(async () => expect(placesOf(moving)).toEqual(['n2 copied', 'n2 copied']));
  await eventually(async () =>
    expect(await moving.run(`berth stack history ${moving.name}`)).toMatch(/move to n2 +succeeded .*default +none/),
  );

  await untilCopied(whole, 2);
  await untilCopied(partial, 1);
  expect(await whole.run(`berth stack failover ${whole.name} --yes`)).toMatch(/berth stack move.*exit 1$/s);
  await partial.backUp();
  await write(whole, 'newer');
  const old = pathsOf(whole);
  await cluster.stopNode('n1');
  await eventually(async () => {
    const output = await cluster.run('berth status -o json');
    const { problems } = JSON.parse(output.replace(/exit \d+$/, '')) as HealthResponse;
    const { action = '' } = problems.find(({ code }) => code === 'NodeNotReady') ?? {};
    expect(commandIn(action, 'berth node')).toBe('berth node failover n1');
  }, 200);

  const unconfirmed = await cluster.run('berth node failover n1');
  expect(unconfirmed).toMatch(
    /db_data +n2 +all writes since \S+ \(at least \d+ seconds?\).*Switch n1 off.*pass --yes.*exit 1$/s,
  );
  expect(unconfirmed).toMatch(/Volume cache of \S+ cannot fail over: it has no standby copy.*berth backup restore/s);
  expect(unconfirmed).toContain('keeps data in ./files on the node');
  expect(unconfirmed).toMatch(/Start n1 again, and do not remove it: no backup of .* is known/);
  expect(unconfirmed).not.toContain('restore BACKUP');
  expect(await whole.run('berth node failover n1 --yes')).toContain('only an administrator');
  expect(await whole.run(`berth stack history ${whole.name}`)).not.toContain('failover');

  // This release waits for the database.
  expect(await deployTag(whole, 2, [standby, standby, ''])).toMatch(/exit 0$/);
  const output = await stackCommand(whole, (context) => failOverStack(context, { yes: true }));
  expect(output).toMatch(/all services are ready.*Remove the DNS records of.*--set-aside.*exit 0$/s);
  expect(placesOf(whole).filter((place) => place.startsWith('n2'))).toEqual(['n2 copied', 'n2 copied']);
  const history = await whole.succeed(`berth stack history ${whole.name}`);
  expect(history).toMatch(/failover from n1 +succeeded .* all writes since \S+ \(at least/);

  const rest = await cluster.run('berth node failover n1 --yes');
  expect(rest).toMatch(new RegExp(`${partial.name}: db_data is on node n2.*not available again: .*exit 1$`, 's'));

  const advice = await eventually(async () => {
    const refusal = await partial.run(`berth stack failover ${partial.name} --yes`);
    expect(refusal).toMatch(/no volume of the stack \S+ can fail over.*exit 1$/s);
    return refusal;
  }, 500);
  await cluster.succeed(`${commandIn(advice, 'berth node remove')} --yes`);
  await partial.succeed(`${commandIn(advice, 'berth backup restore')} --yes`);
  await eventually(async () => expect(placesOf(partial)).toEqual(['n2 copied', 'n2 copied']));

  await cluster.startNode('n1');
  await eventually(async () => expect(placesOf(whole)).toEqual(['n2 copied', 'n2 copied']));
  expect(old.map(rowsIn)).toEqual(['newer', 'newer']);
  await whole.succeed(`berth stack rm ${whole.name}`);
  expect(await whole.read(`/apis/berth.dev/v1/namespaces/${whole.name}/stackmoves`)).toMatchObject({ items: [] });
});
