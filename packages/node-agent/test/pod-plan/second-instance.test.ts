import type { Container } from '@berth/api';
import { databaseKinds } from '@berth/api/databases';
import { expect, test } from 'vitest';
import { areTwins, type Instance, isGuest, openServer } from '../../src/pod-plan/second-instance.ts';
import { aPod } from '../support/fake-node.ts';

const mounts = (...names: string[]) => names.map((name) => ({ name, mountPath: `/${name}` }));

/** A container of the workload `owner`. Its default is a script that writes to the claim `data`. */
function instanceOf(owner: string, more: Partial<Container> = {}): Instance {
  const spec = { name: 'main', image: 'own', command: ['/run.sh'], volumeMounts: mounts('data'), ...more };
  const volumes = ['data', 'logs'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: owner, controller: true }];
  return { spec, pod: aPod({ containers: [spec], volumes }, { ownerReferences }) };
}

test.each<[string, string, Partial<Container>, boolean]>([
  ['another revision of the container', 'db', { image: 'next' }, true],
  ['another container of the workload', 'db', { name: 'dump', image: 'next' }, false],
  ['the same script in another workload', 'other', {}, true],
  ['the same script in another image', 'other', { image: 'tools' }, false],
  ['a replica on other files', 'db', { volumeMounts: mounts('logs') }, false],
  ['a replica with a further volume', 'db', { volumeMounts: mounts('logs', 'data') }, true],
])('whether %s could be a second instance', (_title, owner, container, expected) => {
  const [one, other] = [instanceOf('db'), instanceOf(owner, container)];
  expect([areTwins(one, other), areTwins(other, one)]).toEqual([expected, expected]);
});

test.each<[string, string, Partial<Container>, boolean]>([
  ['a script of another workload', 'dump', { image: 'tools', volumeMounts: mounts('logs', 'data') }, true],
  ['a replica', 'db', {}, false],
  ['a container that names the program of the server', 'other', { image: 'tools', command: ['postgres'] }, false],
])('whether %s may run beside a database that it only reads', (_title, owner, container, expected) => {
  const server = openServer(instanceOf('db'), databaseKinds[0] ?? expect.unreachable(), '/data/pg');
  expect(isGuest(instanceOf(owner, container), server ?? expect.unreachable())).toBe(expected);
});
