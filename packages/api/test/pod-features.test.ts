import { decodeObject, podSummary, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { createErrors } from '../../../test/support/api/created-object.ts';
import { container, errorsOf, metadata } from '../../../test/support/api/sample-specs.ts';

const volumes = [
  { name: 'v', emptyDir: {} },
  { name: 'host', hostPath: { path: '/etc' } },
];
const main = (fields: object) => ({ volumes, containers: [{ ...container, ...fields }] });
const init = (fields: object) => ({ initContainers: [{ ...container, name: 'init', ...fields }] });
const rule = { action: 'Restart', exitCodes: { operator: 'In', values: [0] } };
const file = (fields: object) =>
  main({
    env: [
      { name: 'B' },
      { name: 'A', valueFrom: { fileKeyRef: { volumeName: 'v', path: 'env', key: 'A', ...fields } } },
    ],
  });
const mount = (recursiveReadOnly: string) =>
  main({
    volumeMounts: [
      { name: 'host', mountPath: '/host' },
      { name: 'v', mountPath: '/v', readOnly: true, recursiveReadOnly },
    ],
  });

test.each<object>([
  init({ restartPolicy: 'Always' }),
  mount('Disabled'),
  { hostnameOverride: 'web.example.com' },
  { securityContext: { supplementalGroupsPolicy: 'Merge' } },
  main({ restartPolicy: 'Always' }),
  init({ restartPolicy: 'Never' }),
  init({ restartPolicy: 'Always', restartPolicyRules: [rule] }),
  file({}),
  mount('IfPossible'),
  { securityContext: { supplementalGroupsPolicy: 'Strict' } },
  { schedulingGroup: { podGroupName: 'g' } },
])('a pod is valid with %j', (spec) => {
  expect(errorsOf(spec)).toEqual([]);
});

test.each<[string, object]>([
  ['restartPolicy: Required value', main({ restartPolicyRules: [rule] })],
  ['restartPolicy: Unsupported value', main({ restartPolicy: 'Sometimes' })],
  ['exitCodes: Required value', main({ restartPolicy: 'Never', restartPolicyRules: [{ action: 'Restart' }] })],
  ['restartPolicyRules: Too many', main({ restartPolicy: 'Never', restartPolicyRules: Array(21).fill(rule) })],
  [
    "must be 'NotRequired'",
    main({ restartPolicy: 'Never', resizePolicy: [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }] }),
  ],
  ['volumeName: Not found', file({ volumeName: 'other' })],
  ['must be of type emptyDir', file({ volumeName: 'host' })],
  ['fileKeyRef.path: Invalid value', file({ path: '../env' })],
  ['podGroupName: Required value', { schedulingGroup: {} }],
])('a pod is rejected with "%s"', (text, spec) => {
  expect(errorsOf(spec)).toEqual([expect.stringContaining(text)]);
});

test.each([{}, { basic: {}, gang: { minCount: 1 } }, { gang: {} }])(
  'the policy %j of a PodGroup is invalid',
  (schedulingPolicy) => {
    expect(createErrors(resources.podGroups, { metadata, spec: { schedulingPolicy } }).join()).toMatch(
      /^spec.schedulingPolicy/,
    );
  },
);

test('serviceAccountTokenInSecrets needs tokenRequests', () => {
  const driver = { metadata: { name: 'a.example' }, spec: { serviceAccountTokenInSecrets: true } };
  expect(createErrors(resources.csiDrivers, driver).join()).toContain('tokenRequests');
});

test("a completed container does not hide another's failure", () => {
  const containerStatuses = ['Completed', 'Error'].map((reason, exitCode) => ({
    state: { terminated: { reason, exitCode } },
  }));
  expect(
    podSummary(decodeObject(resources.pods, { metadata, spec: main({}), status: { containerStatuses } }).object).status,
  ).toBe('Error');
});
