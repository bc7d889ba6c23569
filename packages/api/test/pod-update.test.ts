import { fieldErrorText, type Pod, pod, validateStatusUpdate, withStatus } from '@berth/api';
import { expect, test } from 'vitest';
import { createdObject, updated } from '../../../test/support/api/created-object.ts';

const container = { name: 'web', image: 'nginx:1' };
const body = {
  metadata: { name: 'web', namespace: 'default' },
  spec: {
    containers: [container],
    nodeName: 'n1',
    activeDeadlineSeconds: 60,
    tolerations: [{ key: 'a', operator: 'Exists' }],
  },
};
const stored: Pod = {
  ...createdObject(pod, body),
  metadata: {
    ...body.metadata,
    uid: 'u',
    creationTimestamp: '2024-01-01T00:00:00Z',
    generation: 1,
    resourceVersion: '5',
  },
  status: { phase: 'Running', qosClass: 'BestEffort', podIP: '10.244.0.5' },
};
const update = (spec: object, metadata: object = {}) =>
  updated(pod, stored, { ...body, metadata: { ...body.metadata, ...metadata }, spec: { ...body.spec, ...spec } });

test('server-set fields are kept, whether or not the update includes them', () => {
  const { object, errors } = update({});
  expect(errors).toEqual([]);
  expect(object.metadata).toMatchObject({ uid: 'u', creationTimestamp: '2024-01-01T00:00:00Z', generation: 1 });
  expect(object.status).toEqual(stored.status);
});

test('a new image is allowed and raises the generation', () => {
  const { object, errors } = update({ containers: [{ ...container, image: 'nginx:2' }] });
  expect(errors).toEqual([]);
  expect(object.metadata.generation).toBe(2);
});

test('labels may change without a new generation', () => {
  const { object, errors } = update({}, { labels: { a: 'b' } });
  expect(errors).toEqual([]);
  expect(object.metadata.generation).toBe(1);
});

test.each<[string, object]>([
  [
    'adding a toleration',
    {
      tolerations: [
        { key: 'a', operator: 'Exists' },
        { key: 'b', operator: 'Exists' },
      ],
    },
  ],
  ['an earlier deadline', { activeDeadlineSeconds: 30 }],
])('%s is allowed', (_title, spec) => {
  expect(update(spec).errors).toEqual([]);
});

test.each<[string, object, string]>([
  [
    'another node',
    { nodeName: 'n2' },
    'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`',
  ],
  ['another command', { containers: [{ ...container, command: ['x'] }] }, 'changed: spec.containers'],
  ['adding a container', { containers: [container, { name: 'b', image: 'b' }] }, 'may not add or remove containers'],
  [
    'removing a toleration',
    { tolerations: [] },
    'spec.tolerations: Forbidden: existing toleration can not be modified except its tolerationSeconds',
  ],
  [
    'a later deadline',
    { activeDeadlineSeconds: 90 },
    'spec.activeDeadlineSeconds: Invalid value: 90: must be less than or equal to previous value (60)',
  ],
  [
    'no deadline',
    { activeDeadlineSeconds: null },
    'spec.activeDeadlineSeconds: Invalid value: null: must not update from a positive integer to nil value',
  ],
  [
    'adding a scheduling gate',
    { nodeName: undefined, schedulingGates: [{ name: 'g' }] },
    "spec.schedulingGates[0].name: Forbidden: only deletion is allowed, but found new scheduling gate 'g'",
  ],
])('%s is rejected', (_title, spec, fault) => {
  expect(update(spec).errors.join('\n')).toContain(fault);
});

test.each<[string, object, string]>([
  ['name', { name: 'other' }, 'metadata.name: Invalid value: "other": field is immutable'],
  ['uid', { uid: 'other' }, 'metadata.uid: Invalid value: "other": field is immutable'],
  ['deletion', { deletionTimestamp: '2025-01-01T00:00:00Z' }, 'metadata.deletionTimestamp: Invalid value'],
])('the %s of an object cannot be changed', (_title, metadata, fault) => {
  expect(update({}, metadata).errors[0]).toContain(fault);
});

test('a terminating object can lose finalizers but not gain them', () => {
  const terminating = {
    ...stored,
    metadata: { ...stored.metadata, finalizers: ['a/x'], deletionTimestamp: '2025-01-01T00:00:00Z' },
  };
  const more = updated(pod, terminating, { ...body, metadata: { ...body.metadata, finalizers: ['a/x', 'b/y'] } });
  expect(more.errors).toEqual([
    'metadata.finalizers: Forbidden: no new finalizers can be added if the object is being deleted, found new finalizers ["b/y"]',
  ]);
  expect(updated(pod, terminating, body).errors).toEqual([]);
});

test('a write to the status takes the status and nothing else', () => {
  const next: Pod = {
    ...stored,
    metadata: { ...stored.metadata, labels: { a: 'b' } },
    spec: { containers: [] },
    status: { phase: 'Failed', qosClass: 'BestEffort' },
  };
  const kept = withStatus(stored, next, { labelsAndAnnotations: 'kept' });
  expect(kept).toEqual({ ...stored, status: next.status });
  const taken = withStatus(stored, next, { labelsAndAnnotations: 'taken' });
  expect(taken).toEqual({ ...stored, metadata: { ...stored.metadata, labels: { a: 'b' } }, status: next.status });
  expect(validateStatusUpdate(pod, kept as Pod, stored)).toEqual([]);
});

test('the status is checked too', () => {
  const next: Pod = { ...stored, status: { nominatedNodeName: 'a b', qosClass: 'Guaranteed' } };
  expect(validateStatusUpdate(pod, next, stored).map(fieldErrorText)).toEqual([
    expect.stringContaining('status.nominatedNodeName: Invalid value: "a b"'),
    'status.qosClass: Invalid value: "Guaranteed": field is immutable',
  ]);
});

test.each<[string, unknown]>([
  ['nodeName', 'n1'],
  ['hostname', 'box'],
  ['nodeSelector', { disk: 'fast' }],
  ['initContainers', [{ name: 'first', image: 'a' }]],
  ['volumes', [{ name: 'v', emptyDir: {} }]],
  ['imagePullSecrets', [{ name: 'a' }]],
])('%s can neither be added to a pod nor removed from it', (field, value) => {
  const without = { ...body, spec: { containers: [container] } };
  const withField = { ...body, spec: { ...without.spec, [field]: value } };
  for (const [before, after] of [
    [without, withField],
    [withField, without],
  ] as const) {
    const { errors } = updated(pod, { ...stored, spec: createdObject(pod, before).spec }, after);
    expect(errors).toEqual([expect.stringMatching(`(?:^|changed: )spec.${field}`)]);
  }
});
