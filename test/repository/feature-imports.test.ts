import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { readSource, sourceFiles } from './source-tree.ts';

/** Every pod or workload can have these features, so the core may use them. All other entry points are optional. */
const required = ['databases', 'health', 'maintenance', 'rollout', 'stack'];

/** By package, the directories that store objects, serve the API, and schedule and run pods. */
const core: Readonly<Record<string, string>> = {
  scheduler: '*',
  registry: 'allocation cache contract history read stored transaction versions write',
  'control-plane':
    'admission aggregation audit authn cluster coordination fairness join loops pki secrets sections streams webhooks',
  controllers:
    'cron-job custom-resource daemon-set deployment disruption endpoints garbage-collector job namespace order replica-set roles rollout stateful-set',
  'node-agent':
    'cgroup container container-logs device dns engine host identity pod pod-model pod-plan pod-spec probe sandbox tunnel',
};

const files = sourceFiles().filter((file) => /^packages\/[^/]+\/src\/.*\.tsx?$/.test(file));
const entries = files.filter((file) => file.startsWith('packages/api/src/entry/'));

test('each name of `@berth/api` has one entry point', () => {
  const names = [...entries, 'packages/api/src/index.ts', 'packages/api/src/basics.ts'].flatMap((file) =>
    [...readSource(file).matchAll(/\{([^}]*)\}/g)].flatMap(([, list = '']) => list.match(/\w+(?=\s*(?:,|$))/g) ?? []),
  );
  expect([...Map.groupBy(names, (name) => name)].flatMap(([name, all]) => (all.length > 1 ? name : []))).toEqual([]);
});

test.each(Object.entries(core))('the core of %s imports no optional feature', (name, directories) => {
  const optional = entries.map((file) => basename(file, '.ts')).filter((feature) => !required.includes(feature));
  for (const directory of directories.split(' ')) {
    const own = files.filter((file) => file.startsWith(`packages/${name}/src/${directory}/`.replace('*/', '')));
    expect(own, directory).not.toEqual([]);
    expect(own.filter((file) => optional.some((each) => readSource(file).includes(`'@berth/api/${each}'`)))).toEqual(
      [],
    );
  }
});
