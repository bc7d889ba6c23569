import type { Node, Pod } from '@berth/api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Room } from '../../src/capacity/node-fit.ts';
import { createSession, devicesAnnotation, NodeRoom } from '../../src/index.ts';
import { node, type PodSketch, pod } from '../objects.ts';

const largeNode = node('n1', {
  cpu: '4',
  memory: '8Gi',
  pods: '3',
  extra: { 'berth.dev/gpu': '2', 'example.com/card': '1' },
});

function look(on: Node, others: readonly Pod[], candidate: Pod): Room {
  return new NodeRoom().look(on, others, candidate);
}

function whyNot(others: readonly Pod[], candidate: Pod, on: Node = largeNode): string {
  const fit = look(on, others, candidate);
  return fit.kind === 'short' ? fit.why : 'fits';
}

function withDevices(made: Pod, devices: object): Pod {
  return { ...made, metadata: { ...made.metadata, annotations: { [devicesAnnotation]: JSON.stringify(devices) } } };
}

const gpu = (uid: string, count: number): Pod => pod(uid, { requests: { 'berth.dev/gpu': String(count) } });
const share = (uid: string, milli: number): Pod => pod(uid, { requests: { 'berth.dev/gpu-milli': String(milli) } });

test('the missing resource is named, with the requested and the free amount', () => {
  const there = [pod('a', { cpu: '2500m', memory: '5Gi', requests: { 'example.com/card': '1' } })];
  expect(whyNot(there, pod('p', { cpu: '1500m', memory: '3Gi' }))).toBe('fits');
  expect(whyNot(there, pod('p', { cpu: '2' }))).toBe('Insufficient cpu: requested 2, 1500m of 4 is free');
  expect(whyNot(there, pod('p', { memory: '4Gi' }))).toBe('Insufficient memory: requested 4Gi, 3Gi of 8Gi is free');
  expect(whyNot(there, pod('p', { requests: { 'example.com/card': '1' } }))).toBe(
    'Insufficient example.com/card: requested 1, 0 of 1 is free',
  );
  expect(whyNot(there, pod('p', { requests: { 'example.com/other': '1' } }))).toBe(
    'Insufficient example.com/other: requested 1, 0 of 0 is free',
  );
  expect(whyNot([pod('a'), pod('b'), pod('c')], pod('p'))).toBe('Too many pods: 3 of 3 are in use');
});

test('finished pods use no resources, but terminating pods do', () => {
  const large: PodSketch = { cpu: '4' };
  expect(whyNot([{ ...pod('a', large), status: { phase: 'Failed' } }], pod('p'))).toBe('fits');
  expect(whyNot([pod('a', { ...large, terminating: true })], pod('p'))).toContain('Insufficient cpu');
});

test('a host port is given once for each address', () => {
  const there = [pod('a', { hostPorts: [{ hostPort: 80, hostIP: '192.0.2.1' }] })];
  expect(whyNot(there, pod('p', { hostPorts: [{ hostPort: 80 }] }))).toBe('host port 0.0.0.0:80/TCP is already in use');
  expect(whyNot(there, pod('p', { hostPorts: [{ hostPort: 80, hostIP: '192.0.2.2' }] }))).toBe('fits');
});

test('a cordoned node takes only pods that tolerate it', () => {
  const cordoned = node('n1', { unschedulable: true });
  expect(whyNot([], pod('p'), cordoned)).toBe('the node is unschedulable');
  expect(whyNot([], pod('p', { spec: { tolerations: [{ operator: 'Exists' }] } }), cordoned)).toBe('fits');
});

test('a node that has not reported its capacity accepts no pods', () => {
  const { status: _, ...silent } = node('n1');
  expect(whyNot([], pod('p'), silent)).toBe('Insufficient cpu: requested 100m, 0 of 0 is free');
});

test('devices that are assigned to a pod are not assigned to another', () => {
  const there = [withDevices(gpu('a', 1), { 'berth.dev/gpu': [0] })];
  const candidate = gpu('p', 1);
  expect(whyNot(there, withDevices(candidate, { 'berth.dev/gpu': [1] }))).toBe('fits');
  expect(whyNot(there, withDevices(candidate, { 'berth.dev/gpu': [0] }))).toBe(
    'Insufficient berth.dev/gpu: requested 1000/1000 of device 0, 0/1000 is free',
  );
  expect(whyNot(there, withDevices(candidate, { 'berth.dev/gpu': [2] }))).toBe(
    'Insufficient berth.dev/gpu: there is no device 2, the node has 2',
  );
  expect(whyNot(there, withDevices(candidate, { 'berth.dev/gpu': [0, 1] }))).toBe(
    'berth.dev/devices names 2 of berth.dev/gpu, the pod requests 1',
  );
  expect(whyNot(there, gpu('p', 2))).toBe(
    'Insufficient berth.dev/gpu: requested 2, 1000/1000 is free in total on 2 devices',
  );
});

test('a pod without a device assignment gets free devices', () => {
  const there = [withDevices(share('a', 600), { 'berth.dev/gpu': [1] })];
  expect(look(largeNode, there, share('p', 300))).toEqual({ kind: 'fits', devices: '{"berth.dev/gpu":[1]}' });
  expect(look(largeNode, there, share('p', 500))).toEqual({ kind: 'fits', devices: '{"berth.dev/gpu":[0]}' });
  expect(look(largeNode, there, gpu('p', 1))).toEqual({ kind: 'fits', devices: '{"berth.dev/gpu":[0]}' });
});

test('enough devices are left for other pods without an assignment', () => {
  const unassigned = [gpu('a', 1)];
  expect(whyNot(unassigned, withDevices(gpu('p', 1), { 'berth.dev/gpu': [0] }))).toBe('fits');
  expect(whyNot(unassigned, withDevices(gpu('p', 2), { 'berth.dev/gpu': [0, 1] }))).toBe(
    'Insufficient berth.dev/gpu: other pods need the remaining devices',
  );
  expect(whyNot([...unassigned, gpu('b', 1)], withDevices(gpu('p', 1), { 'berth.dev/gpu': [0] }))).toBe(
    'Insufficient berth.dev/gpu: other pods need the remaining devices',
  );
});

const anyPod = fc.record({
  cpu: fc.constantFrom('', '500m', '1', '2'),
  memory: fc.constantFrom('', '1Gi', '3Gi'),
  port: fc.constantFrom(undefined, 80, 81),
  gpus: fc.constantFrom<Readonly<Record<string, string>>>(
    {},
    { 'berth.dev/gpu': '1' },
    { 'berth.dev/gpu-milli': '400' },
    { 'berth.dev/gpu-milli': '700' },
  ),
});

test('what a session places fits, and what fits is placed, pod after pod', async () => {
  const target = node('n1', { memory: '8Gi', pods: '6', extra: { 'berth.dev/gpu': '3' } });
  await fc.assert(
    fc.property(fc.array(anyPod, { maxLength: 12 }), (sketches) => {
      const session = createSession();
      const fit = new NodeRoom();
      const bound: Pod[] = [];
      session.upsertNode(target);
      for (const [at, { cpu, memory, port, gpus }] of sketches.entries()) {
        const hostPorts = port === undefined ? {} : { hostPorts: [{ hostPort: port }] };
        const candidate = pod(`p${at}`, { cpu, memory, requests: gpus, ...hostPorts });
        const expected = fit.look(target, bound, candidate);
        let given: string | undefined;
        let isPlaced = false;
        session.upsertPod(candidate);
        session.schedule(1, {
          placed: (_uid, _node, _score, devices) => {
            isPlaced = true;
            given = devices;
          },
          preempting: () => undefined,
          unschedulable: () => undefined,
        });
        expect(expected.kind).toBe(isPlaced ? 'fits' : 'short');
        if (!isPlaced) {
          session.removePod(`p${at}`);
          continue;
        }
        const assigned = given === undefined ? candidate : withDevices(candidate, JSON.parse(given));
        expect(fit.look(target, bound, assigned)).toEqual({ kind: 'fits' });
        bound.push(assigned);
      }
    }),
    { numRuns: 200 },
  );
});
