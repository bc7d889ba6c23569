import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { createErrors } from '../../../test/support/api/created-object.ts';

const taint = { key: 'example.com/broken', effect: 'NoExecute' };

test.each([
  [{ taint }, /^$/],
  [{ taint, deviceSelector: { driver: 'gpu.example.com', pool: 'node-1/rack', device: 'gpu-0' } }, /^$/],
  [{ taint, deviceSelector: { pool: 'node-1//rack' } }, /^spec\.deviceSelector\.pool: Invalid value/],
  [{ taint: { ...taint, effect: 'PreferNoSchedule' } }, /^spec\.taint\.effect: Unsupported value/],
  [{ taint: { effect: 'None' } }, /^spec\.taint\.key: Required value/],
  [{}, /^spec\.taint\.key: Required value/],
])('a rule that taints devices: %j', (spec, fault) => {
  expect(createErrors(resources.deviceTaintRules, { metadata: { name: 'broken' }, spec }).join('\n')).toMatch(fault);
});
