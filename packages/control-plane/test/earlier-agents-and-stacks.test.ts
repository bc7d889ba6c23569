import { buildVersionAnnotation, resources } from '@berth/api';
import { lostFeatures } from '@berth/controllers';
import { memoryStore } from '@berth/store';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { growingParts, projectOf } from '../../../test/support/compose/generated-projects.ts';
import { admin, newest, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';
import { featureAdmission } from '../src/upgrade/server-features.ts';

/** Creates the objects of a service beside one agent, and returns the features that a downgrade to 0.5.0 would lose. */
async function deployBeside(agent: string, part: string, count: number): Promise<readonly string[]> {
  await using servers = memoryStore(realWorld);
  await using opened = await openTestRegistry({
    admission: (objects) => [featureAdmission(servers, 's1', realWorld, objects)],
  });
  const { cache, registry, store } = opened;
  const create = async (resource: string, namespace: string | undefined, object: object) => {
    await registry.create(resource, namespace, object, admin);
    await cache.waitFor((await store.range({ from: '/', consistency: newest })).revision);
  };
  await create('nodes', undefined, { metadata: { name: 'n1', annotations: { [buildVersionAnnotation]: agent } } });
  const { find } = convert(JSON.stringify(projectOf([growingParts[part]?.(count) ?? expect.unreachable()])));
  for (const { kind, resource } of [resources.deployments, resources.services]) {
    const object = find(kind, 'web');
    await create(resource, 'default', { ...object, metadata: { ...object.metadata, namespace: 'default' } });
  }
  return lostFeatures(cache, '0.5.0').map(([feature]) => feature);
}

test.each([
  ['unset variables', 100, 'longLists'],
  ['devices', 100, 'longLists'],
  ['extra hosts', 1, 'extraHosts'],
])('%s beyond %i need the agents of 0.6.0, and prevent a downgrade', async (part, most, feature) => {
  expect(await deployBeside('0.5.0', part, most)).toEqual([]);
  await expect(deployBeside('0.5.0', part, most + 1)).rejects.toThrow(/node n1 .*upgrade all agents to 0\.6\.0/);
  expect(await deployBeside('0.6.0', part, most + 1)).toEqual([feature]);
});

test('more than 32 aliases need only the servers', async () => {
  expect(await deployBeside('0.5.0', 'aliases', 32)).toEqual([]);
  expect(await deployBeside('0.5.0', 'aliases', 33)).toEqual(['longLists']);
});
