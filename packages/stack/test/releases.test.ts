import { expect, test } from 'vitest';
import { templateOf } from '../../compose/src/convert/workload-template.ts';
import type { Workload } from '../../compose/src/convert/workloads.ts';
import { withRecordedImages } from '../src/planning/rollback-images.ts';
import { expiredReleases } from '../src/records/release-retention.ts';

test.each([
  ['ssssssssss', []],
  ['ffffffffff', []],
  ['sssssssssssf', [1, 2]],
  ['fssssssssss', [1]],
  ['sfffffffffff', [2, 3]],
  ['ssssssffffff', [1, 7]],
])('of the served and failed releases %s, %j expire', (results, numbers) => {
  const releases = [...results].map(
    (each, index) => ({ number: index + 1, result: each === 's' ? 'served' : 'failed' }) as const,
  );
  expect(expiredReleases(releases).map(({ number }) => number)).toEqual(numbers);
});

/** `tags` has the image that `web:latest` names on each node. */
async function rolledBack(
  id: string,
  tags: readonly string[],
  imagePullPolicy = 'IfNotPresent',
  others = {},
): Promise<string> {
  const warnings: string[] = [];
  const template = { spec: { containers: [{ name: 'web', image: 'web:latest', imagePullPolicy }] } };
  const stored: Workload = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {},
    spec: { selector: {}, template },
  };
  const terminal = { line: () => undefined, error: (text: string) => void warnings.push(text) };
  const workload = await withRecordedImages({ terminal }, stored, {
    target: { number: 1, images: { 'web:latest': id, ...others } },
    live: undefined,
    pullSecrets: [],
    nodes: tags.map((name) => ({ name, address: '', ready: true, schedulable: true })),
    program: { inspectImage: async (node) => ({ id: `sha256:id-${node}`, digests: [`sha256:${node}`], volumes: [] }) },
  });
  return [templateOf(workload).spec?.containers[0]?.image, ...warnings].join(' ');
}

test('a rollback names the digest only if the tag may have moved', async () => {
  expect(await rolledBack('web@sha256:old', ['old'])).toBe('web:latest');
  expect(await rolledBack('web@sha256:old', ['old'], 'Always')).toBe('web:latest@sha256:old');
  for (const tags of [['new'], ['old', 'new'], []])
    expect(await rolledBack('web@sha256:old', tags)).toBe('web:latest@sha256:old');
});

test('a rollback says so if it cannot return to the image that ran', async () => {
  expect(await rolledBack('sha256:id-old', ['old'])).toBe('web:latest');
  await expect(rolledBack('sha256:id-old', ['new'])).rejects.toThrow('this tag now names another image');
  expect(await rolledBack('', ['new'])).toContain('release 1 has no digest of web:latest');
});

test('a rollback uses the built image that a service ran by its tag', async () => {
  const built = { 'berth.local/shop/other:1': 'sha256:other', 'berth.local/shop/web:1': 'sha256:id-old' };
  expect(await rolledBack('sha256:id-old', ['new'], 'IfNotPresent', built)).toBe('berth.local/shop/web:1');
});
