import { withOrphans } from '@berth/stack';
import { expect, test } from 'vitest';

test.each([
  ['PersistentVolumeClaim', 'Job', false],
  ['PersistentVolumeClaim', 'Database', true],
  ['ConfigMap', 'Job', true],
])('a %s that has outlived its %s belongs to the restored one: %s', (kind, ownerKind, isOwned) => {
  const past = { kind, metadata: { uid: 'data', ownerReferences: [{ kind: ownerKind, uid: 'owner' }] } };
  const target = { name: 'data', resource: { kind, group: '', version: 'v1' } };
  const owner = { past: { metadata: { uid: 'owner' } } };
  const written = withOrphans([owner as never], [{ past, present: past, target } as never], () => undefined);
  expect(written).toHaveLength(isOwned ? 2 : 1);
});
