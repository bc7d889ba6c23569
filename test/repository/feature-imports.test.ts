import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { readSource, sourceFiles } from './source-tree.ts';

/** Every pod or workload can have these features, so the core may use them. All other entry points are optional. */
const required = ['health', 'maintenance', 'rollout', 'stack'];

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

/** Each item of the matching lists, such as `['a', 'b']` for `type a as b`. */
function namesIn(file: string, pattern: RegExp): readonly (readonly string[])[] {
  return [...readSource(file).matchAll(pattern)]
    .flatMap(([, list = '']) => list.split(','))
    .map((item) => item.replace('type ', '').trim())
    .filter((item) => item !== '')
    .map((item) => item.split(' as '));
}

test("source files import a feature's names from its entry point, not from the index", () => {
  const features = new Map(
    entries.flatMap((file) => namesIn(file, /\{([^}]*)\}/g).map((names) => [names.at(-1), basename(file, '.ts')])),
  );
  const misplaced = files.flatMap((file) =>
    namesIn(file, /\{([^{}]*)\} from '@berth\/api';/g).flatMap(([name]) =>
      features.has(name) ? `${file}: import ${name} from @berth/api/${features.get(name)}` : [],
    ),
  );
  expect(misplaced).toEqual([]);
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
