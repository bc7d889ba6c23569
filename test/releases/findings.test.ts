// Sends each harm through each entry point.
import { readFileSync } from 'node:fs';
import { resources } from '@berth/api';
import { convertSingleFile, planStack, stackReleases } from '@berth/compose';
import { findingText, harms } from '@berth/compose/internal';
import { expect, test, vi } from 'vitest';
import { diffCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import { rollBackStack } from '../../packages/cli/src/stack/stack-rollback.ts';
import { findingHarms } from '../../packages/compose/src/review/findings.ts';
import { startRelease, validPlan } from '../../packages/dashboard/src/page/editor/release-start.ts';
import { Checkouts, serverWith } from './checkouts.ts';

const fileWith = (web: object, top: object = {}) => ({
  'compose.yaml': { services: { web: serverWith(web) }, volumes: { old: {}, new: {} }, ...top },
});

function commit(team: Checkouts, directory: string, image: string): void {
  team.enter(directory, fileWith({ image }));
  team.git('add', '.');
  team.git('commit', '-m', image);
}

interface Case {
  readonly harm: keyof typeof harms;
  readonly text: string;
  /** Deploys the running stack, and enters the directory of the next deploy. */
  prepare(team: Checkouts): Promise<unknown>;
  /** The finding needs no checkout. */
  readonly inDashboard?: boolean;
}

const changing = (before: object, next: object, top?: object) => async (team: Checkouts) => {
  team.enter('ann', fileWith(before));
  await team.deploy();
  team.enter('ann', fileWith(next, top));
};
const fromOtherCheckout = (user: string) => async (team: Checkouts) => {
  team.enter('ann', { ...fileWith({ env_file: '.env' }), '.env': 'KEY=live' });
  await team.deploy({}, undefined, user);
  team.enter('bob', { ...fileWith({ env_file: '.env' }), '.env': 'KEY=test' });
};

const cases: readonly Case[] = [
  {
    harm: 'failure',
    text: 'Secret key does not exist',
    prepare: changing({}, { secrets: ['key'] }, { secrets: { key: { external: true } } }),
  },
  {
    harm: 'data',
    text: 'web gets an empty volume at /data',
    prepare: changing({ volumes: ['old:/data'] }, { volumes: ['new:/data'] }),
    inDashboard: true,
  },
  { harm: 'values', text: 'replaces the values of KEY, which ann deployed', prepare: fromOtherCheckout('ann') },
  {
    harm: 'exposure',
    text: 'a.test would no longer be served',
    prepare: changing({ 'x-berth-host': 'a.test' }, { 'x-berth-hosts': 'a.test' }),
    inDashboard: true,
  },
  {
    harm: 'code',
    text: 'is older than the commit',
    async prepare(team) {
      team.enter('origin');
      team.git('init');
      for (const job of ['1', '2']) {
        commit(team, 'origin', `web:${job}`);
        team.git('clone', '--depth=1', '--no-local', '.', `../job${job}`);
      }
      team.enter('job2');
      await team.deploy();
      team.enter('job1');
    },
  },
  { harm: 'doubt', text: 'which another checkout deployed', prepare: fromOtherCheckout('admin') },
  { harm: 'risk', text: 'makes a database public', prepare: changing({}, { ports: ['5432:5432'] }), inDashboard: true },
  {
    harm: 'note',
    text: 'the stack has new variables: LEVEL',
    async prepare(team) {
      await changing({}, { environment: ['LEVEL'] })(team);
      vi.stubEnv('LEVEL', '1');
    },
  },
];

async function opened({ prepare }: Pick<Case, 'prepare'>) {
  const team = await Checkouts.open();
  await prepare(team);
  const releases = () => stackReleases(team.user.context);
  /** What a command prints, its exit code, and whether it has made a release. */
  const run = async (command: () => Promise<number>) => {
    const count = (await releases()).length;
    team.user.reset();
    const code = await command().catch(({ message }: Error) => {
      team.user.context.terminal.error(message);
      return 1;
    });
    return { code, isChanged: (await releases()).length > count, output: team.user.output };
  };
  return { releases, run, team };
}

async function inDashboard({ user: { context } }: Checkouts) {
  const file = { ...context, text: readFileSync('compose.yaml', 'utf8'), variables: new Map() };
  const { stack = expect.unreachable() } = convertSingleFile(file);
  const options = { nodes: [], program: { inspectImage: async () => undefined }, registryAuth: false };
  const plan = await planStack(
    context,
    { ...stack, convertFor: (cluster) => convertSingleFile(file, cluster).stack },
    options,
  );
  return await validPlan(context, plan ?? expect.unreachable());
}

const flagsIn = (output: string) => ({ accept: output.match(/(?<=--accept )[^ ,]+/g) ?? [] });
const changesIn = (output: string) => output.match(/^ {2}[-+~] .*/gm);

test.each(cases)('the harm $harm, in each entry point of a deploy', async ({ harm, text, ...rest }) => {
  const { releases, run, team } = await opened(rest);
  const { script, terminal } = harms[harm];
  const output = expect.stringContaining(text);
  const dry = await run(() => team.deploy({ dryRun: true }));
  expect(dry).toEqual({ code: Number(harm === 'failure'), isChanged: false, output });
  expect(dry.output.includes('the command would stop')).toBe(script === 'refuse' && terminal === 'ask');
  expect((await run(() => diffCheckout(team.user.context, { registryAuth: false }))).output).toContain(text);
  if (rest.inDashboard) {
    const shown = await inDashboard(team);
    expect(shown.findings.map(findingText).join()).toContain(text);
    const unseen = { changes: [], findings: [] };
    if (terminal === 'ask')
      expect(await startRelease(team.user.context, unseen, () => inDashboard(team))).toBe('outdated');
  }
  const declined = await run(() => team.deploy({}, 'no'));
  expect(declined).toEqual({ code: Number(terminal !== 'report'), isChanged: terminal === 'report', output });
  if (terminal === 'report') return;
  const piped = await run(() => team.deploy({ accept: ['other-data:another'] }));
  expect(piped).toEqual({ code: Number(script === 'refuse'), isChanged: script === 'report', output });
  if (script === 'report') return;
  const accepted = await run(() => team.deploy(terminal === 'ask' ? flagsIn(dry.output) : { yes: true }));
  expect(accepted).toEqual({ code: Number(terminal === 'refuse'), isChanged: terminal === 'ask', output });
  if (terminal === 'refuse') return;
  expect(piped.output).toContain('--accept other-data:another matches no finding');
  expect([declined, piped, accepted].map((each) => changesIn(each.output))).toEqual(
    Array(3).fill(changesIn(dry.output)),
  );
  expect((await releases()).at(-1)?.accepted).toEqual(flagsIn(dry.output).accept);
});

test('a rollback to the earlier volume needs a confirmation too', async () => {
  const { releases, run, team } = await opened({
    prepare: changing({ volumes: ['old:/data'] }, { volumes: ['new:/data'] }),
  });
  expect(await team.deploy({}, 'yes')).toBe(0);
  const output = expect.stringContaining('web gets other data (the claim old) at /data');
  const dry = await run(() => team.user.rollBack({ dryRun: true }));
  expect([dry, dry.output]).toEqual([
    { code: 0, isChanged: false, output },
    expect.not.stringContaining('stays as it is'),
  ]);
  expect(await run(() => team.user.rollBack())).toEqual({ code: 1, isChanged: false, output });
  const options = { dryRun: false, timeoutSeconds: 90, wait: true };
  expect((await run(() => team.answering('no', (context) => rollBackStack(context, options)))).isChanged).toBe(false);
  expect(await run(() => team.user.rollBack(flagsIn(dry.output)))).toEqual({ code: 0, isChanged: true, output });
  expect((await releases()).at(-1)?.accepted).toEqual(['other-data:shop_old']);
});

test('a deploy of another service does not make its user the author of the values', async () => {
  const team = await Checkouts.open();
  const services = (image: string) => ({
    services: { web: serverWith({ env_file: '.env' }), worker: serverWith({ image }) },
  });
  team.enter('ann', { 'compose.yaml': services('worker:1'), '.env': 'KEY=live' });
  await team.deploy({}, undefined, 'ann');
  team.enter('bob', { 'compose.yaml': services('worker:2'), '.env': 'KEY=test' });
  expect(await team.deploy({ services: ['worker'] })).toBe(0);
  await expect(team.deploy()).rejects.toThrow('--accept values-of-other-user:KEY:1');
});

test('an accident is refused before the build, and an unknown code before anything', async () => {
  const { team } = await opened({
    prepare: changing({ volumes: ['old:/data'] }, { build: '.', volumes: ['new:/data'] }),
  });
  await expect(team.deploy({ build: true })).rejects.toThrow('--accept other-data:shop_new');
  await expect(team.deploy({ accept: ['data'] })).rejects.toThrow('--accept: data is no finding');
  expect(team.user.cluster.list(resources.persistentVolumeClaims)).toHaveLength(1);
});

test('a terminal is asked once, although the deploy is reviewed before and after its pull', async () => {
  const next = { pull_policy: 'always', volumes: ['new:/data'], 'x-berth-hosts': 'a.test' };
  const { team } = await opened({ prepare: changing({ volumes: ['old:/data'], 'x-berth-host': 'a.test' }, next) });
  expect(await team.deploy({}, 'yes')).toBe(0);
  expect(team.user.output.match(/empty volume|no longer be served|may be a mistake/g)).toHaveLength(3);
});

test('a commit of a tracked file, a revert and a squash merge are no findings, but a Git that fails is', async () => {
  const team = await Checkouts.open();
  const deploys = async (user: string) => expect(await team.deploy({}, 'no', user), team.user.output).toBe(0);
  for (const user of ['ann', 'bob']) {
    team.enter('repo', { ...fileWith({ env_file: 'app.env' }), 'app.env': `LEVEL=${user}` });
    team.git('init', '--initial-branch=main');
    team.git('add', '.');
    team.git('commit', '-m', user);
    await deploys(user);
  }
  team.git('revert', '--no-edit', 'HEAD');
  await deploys('ann');
  team.git('checkout', '-b', 'feature');
  commit(team, 'repo', 'web:2');
  await deploys('ann');
  team.git('checkout', 'main');
  team.git('merge', '--squash', 'feature');
  team.enter('repo', { README: 'more' });
  commit(team, 'repo', 'web:2');
  await deploys('ann');
  team.enter('repo', { '.git/config': '[' });
  await deploys('ann');
  expect(team.user.output).toContain('Git cannot read this checkout');
});

test('the manual has each finding with its responses', () => {
  const manual = readFileSync(new URL('../../docs/reference/stack-review.md', import.meta.url), 'utf8');
  const rows = [...manual.matchAll(/^\| `([a-z-]+)` \|.*\| (\w+) \| (\w+) \|$/gm)].map(([, ...cells]) => cells);
  const expected = Object.entries(findingHarms).map(([code, harm]) => [
    code,
    `${harms[harm].terminal}s`,
    `${harms[harm].script}s`,
  ]);
  expect([rows, cases.map(({ harm }) => harm)]).toEqual([expected, Object.keys(harms)]);
});
