import { expect, test } from 'vitest';
import { createdObject } from '../../../test/support/api/created-object.ts';
import {
  countedSpec,
  decodeObject,
  type Pod,
  type PodStatus,
  podAmounts,
  qosClass,
  resources,
  validateCreate,
} from '../src/index.ts';
import { applyObjectDefaults } from '../src/kind/object-lifecycle.ts';

type Amounts = Readonly<Record<string, string>>;

/** A pod with one container that requests this much CPU, bound to a node. */
function aPod(cpu: string, status: PodStatus): Pod {
  const containers = [{ name: 'web', image: 'web', resources: { requests: { cpu } } }];
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', generation: 2 }, spec: { containers }, status };
}

function reported(cpu: string, more: PodStatus): PodStatus {
  const requests = { cpu };
  const web = { name: 'web', ready: true, restartCount: 0, image: '', imageID: '', resources: { requests } };
  return { containerStatuses: [{ ...web, allocatedResources: requests }], ...more };
}

const pending = (reason: string) => ({
  observedGeneration: 2,
  conditions: [{ type: 'PodResizePending', status: 'True', reason, observedGeneration: 2 }],
});

test.each([
  {
    what: 'requests more, before the node has seen the change',
    wants: '2',
    has: '1',
    more: { observedGeneration: 1 },
    counts: '2',
  },
  {
    what: 'requests less, before the node has seen the change',
    wants: '1',
    has: '2',
    more: { observedGeneration: 1 },
    counts: '2',
  },
  {
    what: 'requests less, after the node has applied the resize',
    wants: '1',
    has: '1',
    more: { observedGeneration: 2 },
    counts: '1',
  },
  { what: 'has a Deferred resize', wants: '2', has: '1', more: pending('Deferred'), counts: '2' },
  { what: 'has an Infeasible resize', wants: '99', has: '1', more: pending('Infeasible'), counts: '1' },
])('a pod that $what counts as $counts', ({ counts, has, more, wants }) => {
  const spec = countedSpec(aPod(wants, reported(has, more)));
  expect(spec.containers[0]?.resources?.requests?.['cpu']).toBe(counts);
});

function whole(resourcesOfPod: object, ...containers: readonly object[]) {
  const sent = {
    metadata: { name: 'web', namespace: 'default' },
    spec: {
      resources: resourcesOfPod,
      containers: containers.map((given, at) => ({ name: `c${at}`, image: 'web', resources: given })),
    },
  };
  const { object } = decodeObject(resources.pods, sent);
  applyObjectDefaults(resources.pods, object as never);
  const pod = object as unknown as Pod;
  return { pod, errors: validateCreate(resources.pods, pod).map(({ body, path }) => `${path}: ${body}`) };
}

test.each<{ what: string; limits: Amounts; containers: readonly object[]; requests: Amounts; qos: string }>([
  {
    what: 'its limits',
    limits: { cpu: '1', memory: '1Gi' },
    containers: [{}],
    requests: { cpu: '1', memory: '1Gi' },
    qos: 'Guaranteed',
  },
  {
    what: 'the sum of its container requests, where they are set',
    limits: { cpu: '1', memory: '1Gi' },
    containers: [{ requests: { cpu: '100m' } }, { requests: { cpu: '200m' } }],
    requests: { cpu: '300m', memory: '1Gi' },
    qos: 'Burstable',
  },
])('the total requests of a pod come from $what', ({ containers, limits, qos, requests }) => {
  const { errors, pod } = whole({ limits }, ...containers);
  expect(errors).toEqual([]);
  expect(pod.spec.resources).toEqual({ limits, requests });
  expect(qosClass(pod.spec)).toBe(qos);
  expect(podAmounts(pod.spec, 'requests').size).toBe(2);
});

test('containers stay within the pod-level resources', () => {
  const { errors } = whole(
    { requests: { cpu: '1', 'example.com/gpu': '1' }, limits: { cpu: '1', 'example.com/gpu': '1' } },
    { requests: { cpu: '900m' }, limits: { cpu: '2' } },
    { requests: { cpu: '200m' } },
  );
  expect(errors).toEqual([
    expect.stringContaining('spec.resources.limits[example.com/gpu]: Unsupported value'),
    expect.stringContaining('spec.resources.requests[example.com/gpu]: Unsupported value'),
    expect.stringContaining('must be greater than or equal to aggregate container requests of 1100m'),
    expect.stringContaining(
      'spec.containers[0].resources.limits[cpu]: Invalid value: "2": must be less than or equal to pod limits of 1',
    ),
  ]);
});

test.each([
  ['1Gi', 'Guaranteed'],
  ['1024Mi', 'Guaranteed'],
  ['1073741824', 'Guaranteed'],
  ['1073741823', 'Burstable'],
])('a pod with a limit of 1Gi that asks for %s is %s: amounts count, not how they are written', (memory, qos) => {
  const given = { limits: { cpu: '1', memory: '1Gi' }, requests: { cpu: '1000m', memory } };
  const spec = { containers: [{ name: 'web', image: 'web', resources: given }] };
  expect(createdObject(resources.pods, { metadata: { name: 'web' }, spec }).status?.qosClass).toBe(qos);
});
