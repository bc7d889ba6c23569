// Takes each finding through each interface.
import { readFileSync } from 'node:fs';
import { resources } from '@berth/api';
import {
  awaitTurn,
  convertSingleFile,
  finding,
  findingText,
  planStack,
  releaseObjects,
  reviewPlan,
  stackReleases,
  storedSettings,
  submitRelease,
  templatesHash,
} from '@berth/stack';
import { expect, test } from 'vitest';
import { diffCheckout, readCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import { deploy } from '../../packages/cli/src/stack/deploy.ts';
import { useFiles } from '../../packages/cli/src/stack/stack-env.ts';
import { rollBackStack } from '../../packages/cli/src/stack/stack-rollback.ts';
import { startRelease, validPlan } from '../../packages/dashboard/src/page/editor/release-start.ts';
import { refusalOf } from '../../packages/stack/src/releases/release-gate.ts';
import { findingEffects } from '../../packages/stack/src/review/findings.ts';
import { Checkouts, serverWith } from './checkouts.ts';

const fileWith = (web: object, top: object = {}) => ({
  'compose.yaml': { services: { web: serverWith(web) }, volumes: { old: {}, new: {} }, ...top },
});

function commit(team: Checkouts, directory: string, image: string): void {
  team.enter(directory, fileWith({ image }));
  team.git('add', '.');
  team.git('commit', '-m', image);
}

const changing = (before: object, next: object, top?: object) => async (team: Checkouts) => {
  team.enter('ann', fileWith(before));
  await team.deploy();
  team.enter('ann', fileWith(next, top));
};

async function opened({ prepare }) {
  const team = await Checkouts.open();
  await prepare(team);
  const releases = () => stackReleases(team.user.context);
  /** What a command prints, its exit code, and whether it has made a release. */
  const run = async (command: () => Promise<number>) => {
    const last = (await releases()).at(-1).number;
    team.user.reset();
    const code = await command().catch(({ message }: Error) => {
      team.user.context.terminal.error(message);
      return 1;
    });
    return { code, isChanged: (await releases()).at(-1).number > last, output: team.user.output };
  };
  return { releases, run, team };
}

async function planOfEditor({ user: { context } }: Checkouts) {
  const file = { ...context, text: readFileSync('compose.yaml', 'utf8'), variables: new Map() };
  const { stack = expect.unreachable() } = convertSingleFile(file);
  const options = { nodes: [], program: { inspectImage: async () => undefined }, registryAuth: false };
  const plan = await planStack(
    context,
    { ...stack, convertFor: (cluster) => convertSingleFile(file, cluster).stack },
    options,
  );
  return plan ?? expect.unreachable();
}

const flagsIn = (output: string) => ({ accept: output.match(/(?<=--accept )[^ ,]+/g) ?? [] });

/** Creates a StackRelease without any client's decision, and returns its last status. */
async function submitted({ user: { cluster, context } }: Checkouts, request: object) {
  const turn = await awaitTurn(context, 90);
  await submitRelease(context, { ...request, wait: true }, { ...turn, timeoutSeconds: 90 });
  const status = async () => (await releaseObjects(context)).find(({ spec }) => spec.sequence === turn.sequence).status;
  await cluster.eventually(async () => expect((await status())?.finishedAt).toBeDefined());
  return await status();
}

test('each code has the same effect on a terminal, in a pipeline, in the dashboard and in the API', async () => {
  const { run, team } = await opened({ prepare: changing({}, {}) });
  const { context } = team.user;
  let version = 1;
  for (const [code, effect] of Object.entries(findingEffects)) {
    const factsFor = async () => ({ findings: [finding(code, 'a', 'it is doubtful')] });
    const flags = { dryRun: false, registryAuth: false, timeoutSeconds: 90, wait: true, factsFor };
    const command = async (own, more = {}) => deploy(own, await readCheckout(own, {}), { ...flags, ...more });
    const reviewed = async () => reviewPlan(context, await planOfEditor(team), { factsFor });
    const attempts = {
      terminal: () => team.answering('no', command),
      pipeline: () => command(context, { accept: effect.startsWith('stops') ? [`${code}:other`] : [] }),
      async dashboard() {
        const prepare = async () => validPlan(context, await planOfEditor(team), { factsFor });
        const shown = await validPlan(context, await planOfEditor(team));
        return await startRelease(context, { shown }, prepare);
      },
      api: async () => submitted(team, (await reviewed()).checked),
      accepted: () => command(context, effect.startsWith('stops') ? { accept: [`${code}:a`] } : { yes: true }),
    };
    const changed = [];
    for (const [name, attempt] of Object.entries(attempts)) {
      team.enter('ann', fileWith({ image: `web:${++version}` }));
      if ((await run(attempt)).isChanged) changed.push(name);
    }
    const expected = { refuses: [], informs: Object.keys(attempts) }[effect] ?? ['accepted'];
    expect(changed, code).toEqual(expected);
  }
});

const host = { 'x-berth-host': 'a.test' };

test.each([
  ['other-data:shop_new', { volumes: ['old:/data'] }, { volumes: ['new:/data'] }],
  ['lost-host:a.test', host, {}],
  ['lost-protection:a.test', host, { 'x-berth-host': { host: 'a.test', https: false } }],
  ['database-port:5432', {}, { ports: ['5432:5432'] }],
])('the leader finds %s by itself, as the commands do', async (acceptance, before, next) => {
  const { releases, run, team } = await opened({ prepare: changing(before, next) });
  const dry = await run(() => team.deploy({ dryRun: true }));
  expect([dry.code, flagsIn(dry.output).accept]).toEqual([0, [acceptance]]);
  const { checked, findings } = await reviewPlan(team.user.context, await planOfEditor(team));
  const diff = await run(() => diffCheckout(team.user.context, { registryAuth: false }));
  for (const each of findings) expect(diff.output).toContain(findingText(each));
  const request = { ...checked, findings: [] };
  const message = expect.stringContaining(`nothing was changed: this needs --accept ${acceptance}: `);
  expect([await submitted(team, request), await releases()]).toMatchObject([{ phase: 'Failed', message }, [{}]]);
  expect(await submitted(team, { ...request, details: { accepted: [acceptance] } })).toMatchObject({
    phase: 'Succeeded',
  });
});

test('an acceptance in the file covers one change, also after a rollback, and not the next accident', async () => {
  const accepting = (...entries) => ({ 'x-berth-accept': entries });
  const entry = 'lost-host:a.test';
  const { team } = await opened({ prepare: changing(host, {}) });
  const deploys = (web, top) => {
    team.enter('ann', fileWith(web, top));
    return team.deploy();
  };
  await expect(team.deploy()).rejects.toThrow('add `x-berth-accept: ["lost-host:a.test"]` to the Compose file');
  await expect(deploys({}, accepting('lost-host'))).rejects.toThrow('expected CODE:SUBJECT, got "lost-host"');
  await expect(deploys({}, accepting('lost-hosts:a.test'))).rejects.toThrow('did you mean lost-host?');
  await expect(deploys({}, accepting('lost-host:b.test'))).rejects.toThrow(`--accept ${entry}`);
  expect([await deploys({}, accepting(entry)), team.hosts]).toEqual([0, []]);
  expect([await team.user.rollBack(), await team.deploy(), team.hosts]).toEqual([0, 0, []]);
  expect(await deploys(host, accepting(entry))).toBe(0);
  await expect(deploys({}, accepting(entry))).rejects.toThrow(`--accept ${entry}`);
  expect(team.user.output).toContain('To accept this too, list it once more');
  expect([await deploys({}, accepting(entry, entry)), team.hosts]).toEqual([0, []]);
});

test('a public database port is asked once, and again after it was closed', async () => {
  const open = (image) => fileWith({ image, ports: ['5432:5432'] });
  const { team } = await opened({ prepare: changing({}, { ports: ['5432:5432'] }) });
  expect(await team.deploy({}, 'yes')).toBe(0);
  team.enter('bob', open('web:2'));
  expect([await team.deploy(), await team.user.rollBack(), await team.deploy({ services: ['web'] })]).toEqual([
    0, 0, 0,
  ]);
  expect([await team.deploy(), team.user.output]).toEqual([0, expect.not.stringContaining('!!')]);
  team.enter('bob', fileWith({}));
  await team.deploy();
  team.enter('bob', open('web:2'));
  await expect(team.deploy()).rejects.toThrow('--accept database-port:5432');
});

test('no interface leaves out the rehearsal that the stored settings require, unless the user asks for that', async () => {
  const { releases, team } = await opened({ prepare: changing({}, { image: 'web:2' }) });
  const { cluster, context } = team.user;
  await useFiles(context, { rehearses: true });
  const prepare = async () => validPlan(context, await planOfEditor(team));
  const refused = { phase: 'Failed', message: expect.stringContaining('--accept unrehearsed:shop') };
  expect(await submitted(team, (await prepare()).checked)).toMatchObject(refused);
  const apply = async () =>
    startRelease(context, { shown: await prepare(), stored: await storedSettings(context) }, prepare);
  await apply();
  const { rehearsal } = (await releases()).at(-1);
  expect(cluster.get(resources.stackCopies, rehearsal.copy).status.phase).toBe('Passed');
  team.enter('ann', fileWith({ image: 'web:3-crash' }));
  expect(await submitted(team, { ...(await prepare()).checked, details: { rehearsal } })).toMatchObject(refused);
  await expect(apply()).rejects.toThrow('the rehearsal has failed');
  team.enter('ann', fileWith({ image: 'web:4' }));
  expect([await team.deploy({ rehearse: false }), await team.deploy(), await team.user.rollBack()]).toEqual([0, 0, 0]);
  team.enter('ann', fileWith({ image: 'web:5' }, { 'x-berth-accept': ['unrehearsed:shop'] }));
  expect([await team.deploy(), team.user.output]).toEqual([0, expect.not.stringContaining('Rehearsing')]);
  team.enter('ann', fileWith({ image: 'web:6' }, { 'x-berth-accept': ['unrehearsed:shop'] }));
  expect([await team.deploy(), team.user.output]).toEqual([0, expect.stringContaining('The rehearsal has passed')]);
});

test('updates whose copy is gone count as rehearsed only with the pod templates that have passed', async () => {
  const { team } = await opened({ prepare: changing({}, { image: 'web:2' }) });
  const { context } = team.user;
  await useFiles(context, { rehearses: true });
  const { checked } = await validPlan(context, await planOfEditor(team));
  const refusal = (state: string, templates: string) => {
    const status = { updates: ['a:1', 'b:1'].map((image) => ({ image, state, templates })) };
    const json = async (request) =>
      request.path.includes('/imagewatches/') ? { status } : context.client.json(request);
    return refusalOf({ ...context, client: { json } }, { ...checked, details: { rehearsal: { copy: 'gone' } } });
  };
  const hash = templatesHash(checked.plan);
  expect(await refusal('Passed', hash)).toBeUndefined();
  expect(await refusal('Passed', 'other')).toContain('unrehearsed:shop');
  expect(await refusal('Failed', hash)).toContain('unrehearsed:shop');
});

test('the dashboard applies nothing if the stack or its settings have changed since the review', async () => {
  const { releases, team } = await opened({ prepare: changing({}, { image: 'web:2' }) });
  const { cluster, context } = team.user;
  const prepare = async () => validPlan(context, await planOfEditor(team));
  const shown = await prepare();
  team.enter('ann', fileWith({}, { services: { web: serverWith({}), mailer: serverWith({ image: 'mailer:1' }) } }));
  await team.deploy();
  team.enter('ann', fileWith({ image: 'web:2' }));
  expect(await startRelease(context, { shown }, prepare)).toBe('outdated');
  expect([cluster.get(resources.deployments, 'mailer') !== undefined, (await releases()).length]).toEqual([true, 2]);

  const second = await prepare();
  expect(second.changes).toContainEqual({ action: 'removed', subject: 'service mailer' });
  await useFiles(context, { rehearses: true });
  expect(await startRelease(context, { shown: second }, prepare)).toBe('outdated');
  expect(await startRelease(context, { shown: second, stored: await storedSettings(context) }, prepare)).toBe(
    'finished',
  );
  expect((await releases()).at(-1)).toMatchObject({ number: 3, settingsVersion: 1 });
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
  await expect(team.deploy({}, undefined, 'ann')).rejects.toThrow('--accept unchecked:git');
  expect(team.user.output).toContain('Git cannot read this checkout');
});

test('the manual has each finding with its effect', () => {
  const manual = readFileSync(new URL('../../docs/reference/stack-review.md', import.meta.url), 'utf8');
  const rows = [...manual.matchAll(/^\| `([a-z-]+)` \|.*\| ([\w ]+) \|$/gm)].map(([, ...cells]) => cells);
  expect(rows).toEqual(Object.entries(findingEffects));
});
