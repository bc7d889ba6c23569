import { buildVersionAnnotation } from '@berth/api';
import { expect, test } from 'vitest';
import { node, pod } from '../objects.ts';
import { verdict } from '../verdict.ts';

test('a pod with a new field needs an agent that applies it', () => {
  const at = (version: string) => [
    { ...node('n1'), metadata: { name: 'n1', annotations: { [buildVersionAnnotation]: version } } },
  ];
  const named = pod('p', { spec: { hostnameOverride: 'mail.test' } });
  expect(verdict(at('0.2.0'), [], named)).toContain('too old for full host names of pods');
  const strict = pod('p', { spec: { securityContext: { supplementalGroupsPolicy: 'Strict' } } });
  expect(verdict(at('0.2.0'), [], strict)).toContain('too old for strict supplemental groups');
  expect([verdict(at('0.3.0'), [], named), verdict(at('0.2.0'), [], pod('p'))]).toEqual(['n1', 'n1']);
});
