import { type Kind, kindOfObject, resources } from '@berth/api';
import type { Manifest } from '@berth/scenario';
import { expect, test } from 'vitest';
import { applyAll, stateOf } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../src/fork/machines.ts';
import { type Fork, type ForkState, openSimulatedCluster } from '../src/forks.ts';
import { apply, edited, exportedRun, linesOf, service, shop } from './compared-shop.ts';

type Writer = (fork: Fork, manifest: Manifest) => Promise<unknown>;

const kindOf = ({ apiVersion, kind }: Manifest) => kindOfObject(apiVersion, kind) as Kind;
const marked = (manifest: Manifest, key: string) => edited(manifest, { 'metadata/annotations': { [key]: 'shop' } });
const applied =
  (manager: string): Writer =>
  ({ core, world }, value) => {
    const name = { namespace: 'shop', name: value.metadata.name };
    return world.run(core.registry.apply(kindOf(value), name, 'object', { value, manager, force: true }, modelContext));
  };
const created =
  (name: string): Writer =>
  ({ core, world }, value) =>
    world.run(
      core.registry.create(kindOf(value), 'shop', value, { ...modelContext, fieldManager: { name, subresource: '' } }),
    );
const helm3: Writer = (fork, each) => created('helm')(fork, marked(each, 'meta.helm.sh/release-name'));
const labelledAfter =
  (first: Writer): Writer =>
  async (fork, each) => {
    await first(fork, each);
    await fork.world.runFor(2_000);
    await applied('labeller')(fork, edited(each, { spec: undefined, 'metadata/labels/team': 'a' }));
  };

const store = edited(shop.store, { 'spec/replicas': undefined });
const files = [edited(shop.uploads, {}), store, service('store', 80)];
const withoutVolume = edited(store, { 'pod/volumes': undefined, 'main/volumeMounts': undefined });

async function written(write: Writer, replicas = 1): Promise<ForkState> {
  const topology = { dataCenters: 1, nodesPerDataCenter: 1, servers: 1, demo: false };
  await using fork = await openSimulatedCluster(topology, Date.UTC(2026, 0));
  await applyAll(fork, 'shop', [shop.namespace]);
  for (const each of files) await write(fork, structuredClone(each));
  const scaling = { type: 'merge', value: { spec: { replicas } } } as const;
  const name = { namespace: 'shop', name: 'store' };
  await fork.world.run(fork.core.registry.patch(resources.deployments, name, 'object', scaling, modelContext));
  await fork.world.runFor(30_000);
  return await stateOf(fork);
}

test.each<readonly [string, Writer]>([
  ['Flux', (fork, each) => applied('kustomize-controller')(fork, marked(each, 'kustomize.toolkit.fluxcd.io/name'))],
  ['Helm 3', helm3],
  ['server-side apply beside another manager', labelledAfter(applied('kubectl'))],
  ['client-side apply beside another manager', labelledAfter((fork, each) => applyAll(fork, 'shop', [each]))],
])('a plan removes the fields that %s would remove, and no others', async (_title, write) => {
  const state = await written(write, 2);
  const same = await exportedRun(state, { steps: [apply(...files)] });
  expect([linesOf(same), same.effects.filter(({ kind }) => kind !== 'unchanged')]).toEqual([[], []]);
  expect(linesOf(await exportedRun(state, { steps: [apply(withoutVolume)] }))).toContainEqual(
    expect.stringMatching(/^failure mount:deployment\/shop\/store/),
  );
});

test('a plan names the applier that it assumes', async () => {
  const { assumed } = await exportedRun(await written(helm3), { steps: [apply(store)] });
  expect(assumed).toContainEqual(expect.stringMatching(/^helm applies/));
});

test('a plan warns of the omitted fields of an object that nothing has applied', async () => {
  const state = await written(labelledAfter(created('Terraform')));
  expect(linesOf(await exportedRun(state, { steps: [apply(...files)] }))).toEqual([]);
  expect(linesOf(await exportedRun(state, { steps: [apply(withoutVolume)] }))).toEqual([
    expect.stringMatching(/^warning omitted:deployment\/shop\/store .*not created by apply.*volume/),
  ]);
});
