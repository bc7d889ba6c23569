import { resources } from '@berth/api';
import { dice, randomCases } from '@berth/testing';
import { expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { generatedProject, growingParts, projectOf } from '../../../test/support/compose/generated-projects.ts';
import { deploy } from '../src/stack/deploy.ts';
import { readStack } from '../src/stack/stack-project.ts';

const flags = { dryRun: false, push: false, registryAuth: false, timeoutSeconds: 60, wait: false, yes: true };

async function converted(cluster: VirtualCluster, project: object) {
  const context = { ...cluster.contextOf(), stack: 'shop', namespace: 'shop' };
  const composeFile = [await cluster.file('compose.json', JSON.stringify(project, undefined, 1))];
  return { context, read: await readStack('shop', { composeFile }, context.terminal, { hasLocalNodes: false }) };
}

/** The errors of the conversion. Without any, the server must accept every object, and create the pods. */
async function conversionErrors(project: object): Promise<readonly string[]> {
  await using cluster = await VirtualCluster.open();
  const { context, read } = await converted(cluster, project);
  if (read === undefined) return context.terminal.take().err.filter((line) => !/^(?:Warning|Note|berth):/.test(line));
  expect(await deploy(context, read, flags)).toBe(0);
  await cluster.world.runFor(2_000);
  const isOnEveryNode = read.services.some(({ workload }) => workload.kind === 'DaemonSet');
  expect(cluster.core.cache.of(resources.pods).list('shop')).toHaveLength(isOnEveryNode ? 0 : 1);
  return [];
}

test.each(Object.entries(growingParts))('a service with 130 %s is deployed', async (_, part) => {
  expect(await conversionErrors(projectOf([part(130)]))).toEqual([]);
});

const seeds = Array.from({ length: randomCases(100) }, (_, at) => at + 1);

test.each(seeds)('the project of seed %i is deployed, or the conversion names a line', async (seed) => {
  const errors = await conversionErrors(generatedProject(dice(seed)));
  expect(errors.filter((line) => !/compose\.json:(?!1:)\d+:\d+: /.test(line))).toEqual([]);
});

test.each([
  [1, 50],
  [2, 12],
])('%i services that share %i new volumes start', async (count, volumeCount) => {
  await using cluster = await VirtualCluster.open({ modelledNodes: 2 });
  const { services, ...top } = projectOf([growingParts['volumes']?.(volumeCount) ?? expect.unreachable()]);
  const { web } = services as { readonly web: object };
  const { context, read } = await converted(cluster, {
    ...top,
    services: count === 1 ? { web } : { web, worker: web },
  });
  expect(await deploy(context, read ?? expect.unreachable(), { ...flags, wait: true })).toBe(0);
});
