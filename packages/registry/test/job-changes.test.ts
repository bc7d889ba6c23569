import { expect, test } from 'vitest';
import { admin, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';

const ref = { resource: 'jobs.batch', namespace: 'default', name: 'sums' };
const started = { startTime: '2026-05-02T10:00:00Z', active: 1 };
const moved = ({ template }: { readonly template: { readonly spec: object } }) => ({
  template: { ...template, spec: { ...template.spec, nodeSelector: { disk: 'fast' } } },
});

test.each<[string, object, object, typeof moved | (() => object), string | undefined]>([
  ['the template of a suspended Job that never started', { suspend: true }, {}, moved, undefined],
  ['the template of a suspended Job with running pods', { suspend: true }, started, moved, 'spec.template'],
  ['the template of a Job that is not suspended', {}, {}, moved, 'spec.template'],
  ['the parallelism', {}, started, () => ({ parallelism: 5 }), undefined],
  ['the completions', {}, {}, () => ({ completions: 5, parallelism: 5 }), 'spec.completions'],
  [
    'only the completions of an Indexed Job',
    { completionMode: 'Indexed' },
    {},
    () => ({ completions: 5 }),
    'spec.completions',
  ],
  [
    'the completions and parallelism of an Indexed Job',
    { completionMode: 'Indexed' },
    {},
    () => ({ completions: 5, parallelism: 5 }),
    undefined,
  ],
])('a Job update is rejected if it would not reach its pods: %s', async (_what, given, status, change, fixed) => {
  await using engine = await openTestRegistry();
  const { registry } = engine;
  const template = { spec: { containers: [{ name: 'c', image: 'web:1' }], restartPolicy: 'Never' } };
  const job = { metadata: { name: ref.name }, spec: { completions: 2, parallelism: 2, template, ...given } };
  await registry.create(ref.resource, ref.namespace, job, admin);
  await registry.modify(ref, 'status', (now) => ({ ...now, status }), admin);
  const changed = (now: Readonly<Record<string, unknown>>) => {
    const spec = now['spec'] as typeof job.spec;
    return { ...now, spec: { ...spec, ...change(spec) } };
  };
  const rejected = await registry.modify(ref, 'object', changed, admin).then(
    () => undefined,
    ({ message }: Error) => /is invalid: (\S+): .*field is immutable$/.exec(message)?.[1] ?? message,
  );
  expect(rejected).toBe(fixed);
});
