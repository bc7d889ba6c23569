// Two users release one stack while the client or the leader is killed. Each history is compared with the same one
// without the kill.
import { isDeepStrictEqual } from 'node:util';
import { resources } from '@berth/api';
import { isReleaseFinished, releaseActivities } from '@berth/api/stack';
import { templateOf, type Workload } from '@berth/compose';
import { stackReleases } from '@berth/stack';
import { SeededRandom } from '@berth/world';
import { cancelRelease } from '../../packages/cli/src/stack/release-watch.ts';
import { ReleaseCluster } from './release-cluster.ts';
import { StackUser } from './stack-user.ts';

const choices = {
  /** The image of the site in Ann's release. */
  site: ['web:2', 'web:2-crash', 'web:2-500'],
  update: [{}, { order: 'start-first', failure_action: 'rollback' }],
  migration: [undefined, 'migrate:2'],
  /** What Bob does as soon as Ann's release is rolling out. */
  second: [undefined, 'deploy', 'rollBack', 'cancel'],
} as const;

type Scenario = { readonly [Key in keyof typeof choices]: (typeof choices)[Key][number] };

interface Kill {
  readonly who: 'client' | 'leader';
  /** The kill comes in this phase of Ann's release, or in the first later one. */
  readonly phase: string;
  /** The leader is killed after so many further writes. */
  readonly writes: number;
  readonly electionMs: number;
}

const phases: readonly string[] = Object.keys(releaseActivities);
const killedPhases = [
  'Preparing',
  'Applying',
  'Applying',
  'Applying',
  'RollingOut',
  'CheckingHosts',
  'Reverting',
  'Completing',
];
/** Longer than an election and Bob's start, so that Bob always meets the migration. */
const migrationMs = 20_000;
const killed = new Error('the client was killed');
/** The model is deterministic, so seeds that choose the same history share its run. */
const ends = new Map<string, Promise<unknown>>();

/** Each version removes a service, and changes the schedule and a path. */
function fileOf({ migration, site, update }: Scenario, version: number) {
  const migrate = migration && { migrate: { image: `migrate:${version}`, restart: 'no' } };
  const web = {
    image: version === 2 ? site : `web:${version}`,
    expose: [80],
    'x-berth-host': { host: 'shop.test', https: false },
    deploy: { update_config: { monitor: '1s', ...update } },
    ...(migrate && { depends_on: { migrate: { condition: 'service_completed_successfully' } } }),
  };
  const part = {
    image: `part:${version}`,
    healthcheck: { test: 'true' },
    'x-berth-host': { host: 'shop.test', path: `/v${version}`, https: false },
  };
  const report = { image: `report:${version}`, 'x-berth-schedule': '0 0 29 2 *' };
  return { services: { web, ...migrate, report, [`part${version}`]: part } };
}

/** Rejects if the kill of this seed changes how the releases end, or if a success leaves parts of another release. */
export async function checkInterruption(seed: number): Promise<void> {
  const random = new SeededRandom(seed, 'interruptions');
  const pick = <T>(values: readonly T[]): T => values[random.between(0, values.length - 1)] as T;
  const scenario = Object.fromEntries(
    Object.entries(choices).map(([key, values]) => [key, pick<unknown>(values)]),
  ) as Scenario;
  const phase = pick(killedPhases);
  const who = pick(['client', 'leader', 'leader'] as const);
  const writes = random.between(0, phase === 'Applying' ? 12 : phase === 'Completing' ? 4 : 0);
  const electionMs = pick([0, 3_000]);
  const kill: Kill = who === 'leader' ? { who, phase, writes, electionMs } : { who, phase, writes: 0, electionMs: 0 };
  const key = JSON.stringify(scenario);
  const endAfter = (event: Kill | undefined): Promise<unknown> => {
    const history = key + JSON.stringify(event);
    const end = ends.get(history) ?? endOf(scenario, event);
    ends.set(history, end);
    return end;
  };
  const expected = await endAfter(undefined);
  const found = await endAfter(kill);
  if (!isDeepStrictEqual(found, expected))
    throw new Error(
      `${key} with ${JSON.stringify(kill)} ends in\n${JSON.stringify(found)}, and otherwise in\n${JSON.stringify(expected)}`,
    );
}

async function endOf(scenario: Scenario, kill: Kill | undefined) {
  await using cluster = await ReleaseCluster.open();
  using ann = new StackUser(cluster, 'ann');
  using bob = new StackUser(cluster, 'bob');
  const { world } = cluster;
  const releases = () => cluster.list(resources.stackReleases);
  const hasReached = (phase: string): boolean => {
    const release = cluster.get(resources.stackReleases, 'shop.2');
    return (
      release !== undefined &&
      (isReleaseFinished(release) || phases.indexOf(release.status?.phase ?? '') >= phases.indexOf(phase))
    );
  };
  cluster.runTimesMs.set('migrate:2', migrationMs);
  await ann.deploy(fileOf(scenario, 1));
  bob.reset();
  let writes = kill?.writes ?? 0;
  cluster.afterReleaseRequest = ({ method = 'GET', path }) => {
    if (kill?.who !== 'leader' || !hasReached(kill.phase)) return;
    if (writes > 0 && (method === 'GET' || path.endsWith('reviews') || --writes > 0)) return;
    cluster.afterReleaseRequest = undefined;
    void cluster.replaceLeader(kill.electionMs);
  };
  // Bob's commands reset what he has seen.
  const migrations: (string | undefined)[] = [];
  let second = scenario.second;
  const act = async (): Promise<void> => {
    const action = second;
    second = undefined;
    if (action === 'deploy') await bob.deploy(fileOf(scenario, 3), { timeoutSeconds: 900 });
    else if (action === 'rollBack') await bob.rollBack({ number: 1, timeoutSeconds: 900 });
    else if (action === 'cancel' && scenario.migration) await cancelRelease(bob.context, { timeoutSeconds: 900 });
  };
  const jobs = new Set<string>();
  using _jobs = cluster.core.cache.onChange(
    () => {
      for (const { metadata, spec } of cluster.list(resources.jobs))
        if (!jobs.has(metadata.uid) && jobs.add(metadata.uid))
          migrations.push(spec?.template.spec?.containers[0]?.image);
    },
    { resources: [resources.jobs.resource] },
  );
  const isKilled = (): boolean => kill?.who === 'client' && hasReached(kill.phase);
  const isBobsTurn = (): boolean => second !== undefined && hasReached('RollingOut');
  ann.sleep = async () => {
    await world.runUntil(() => isKilled() || isBobsTurn(), 5_000);
    if (isKilled()) throw killed;
    if (isBobsTurn()) await act();
  };
  await ann.deploy(fileOf(scenario, 2), { timeoutSeconds: 900 }).catch((error: Error) => {
    if (error !== killed && !error.message.includes('has not succeeded')) throw error;
  });
  await world.runUntil(() => hasReached('RollingOut'), 60_000);
  await act();
  if (!(await world.runUntil(() => releases().every(isReleaseFinished), 900_000)))
    throw new Error('a release never ends');
  await world.runFor(4_000);
  const end = await stateOf(ann, migrations);
  const last = releases().findLast(({ status }) => status?.phase !== 'Outdated');
  const version = last?.spec.sequence === 2 ? 2 : scenario.second === 'deploy' ? 3 : 1;
  const parts = [...end.workloads, ...end.pods, ...end.routes].filter((text) => /\d/.test(text));
  if (last?.status?.phase === 'Succeeded' && parts.some((text) => !text.includes(String(version))))
    throw new Error(`release ${version} has succeeded, but the stack has ${parts.join(', ')}`);
  if (scenario.second === 'deploy' && last?.status?.phase !== 'Succeeded')
    throw new Error(`Bob's deploy has failed:\n${bob.output}`);
  return { ...end, phase: last?.status?.phase };
}

async function stateOf({ cluster, context, running }: StackUser, migrations: readonly (string | undefined)[]) {
  const workloads = [resources.deployments, resources.jobs, resources.cronJobs].flatMap((kind) =>
    cluster
      .list<Workload>(kind as never)
      .map((each) => `${each.metadata.name} ${templateOf(each).spec?.containers[0]?.image}`),
  );
  const rules = cluster.list(resources.ingresses).flatMap(({ spec }) => spec?.rules ?? []);
  const history = await stackReleases(context, { dryRun: true });
  return {
    workloads,
    migrations,
    pods: running.map(String),
    routes: rules.flatMap(({ http }) => http?.paths.map(({ path = '' }) => path) ?? []).sort(),
    services: cluster.list(resources.services).map(({ metadata }) => metadata.name),
    secrets: cluster.list(resources.secrets).map(({ metadata }) => metadata.name),
    // Whether a release fails before another replaces it depends on the time.
    history: history.map(({ result, user }) => `${user} ${result === 'superseded' ? 'failed' : result}`),
  };
}
