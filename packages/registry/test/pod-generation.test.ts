import { type Pod, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, newest, openTestRegistry, pod } from '../../../test/support/registry/registry-fixture.ts';

test('the generation of a pod counts updates, resizes and the graceful deletion, but not equivalent amounts', async () => {
  await using fixture = await openTestRegistry();
  const { registry } = fixture;
  const sized = (name: string, cpu: string, restartPolicy = 'NotRequired') => [
    { name, image: 'web:1', resources: { requests: { cpu } }, resizePolicy: [{ resourceName: 'cpu', restartPolicy }] },
  ];
  const name = { resource: 'pods', namespace: 'default', name: 'p' };
  const inits = (cpu: string, other = '1') => [...sized('init', cpu), ...sized('other', other, 'RestartContainer')];
  const spec = { nodeName: 'n1', containers: sized('c', '1'), initContainers: inits('1') };
  await registry.create('pods', 'default', pod('p', spec, { generation: 100 }), admin);
  const generationAfter = async (part: 'object' | 'resize', changes: object) => {
    await registry.modify(name, part, (now: object) => ({ ...now, spec: { ...(now as Pod).spec, ...changes } }), admin);
    return (await registry.typed.read(resources.pods, name, newest)).object().metadata.generation;
  };
  expect(await generationAfter('resize', { containers: sized('c', '1000m') })).toBe(1);
  expect(await generationAfter('resize', { initContainers: inits('2') })).toBe(2);
  await expect(generationAfter('resize', { initContainers: inits('2', '2') })).rejects.toThrow('cannot be resized');
  for (let count = 1; count <= 20; count += 1)
    expect(await generationAfter('object', { activeDeadlineSeconds: 100 - count })).toBe(2 + count);
  await registry.typed.delete(resources.pods, name, {}, admin);
  expect(await generationAfter('object', {})).toBe(23);
});
