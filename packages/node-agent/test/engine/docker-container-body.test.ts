import { expect, test } from 'vitest';
import { dockerContainerBody } from '../../src/engine/docker-container-body.ts';
import { bareSpec } from '../support/fake-node.ts';

test('private propagation is left implicit, because the engine rejects it for a path that contains its root', () => {
  const mounts = (['rprivate', 'rslave'] as const).map((propagation) => ({
    source: '/',
    target: '/host',
    readOnly: false,
    propagation,
  }));
  const { Mounts = [] } = dockerContainerBody({ ...bareSpec('a', 'a:1', {}), mounts }).HostConfig ?? {};
  expect(Mounts.map(({ BindOptions }) => BindOptions?.Propagation)).toEqual(['', 'rslave']);
});
