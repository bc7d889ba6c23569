import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Container } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { securityProfiles } from '../../src/container/security-profiles.ts';
import { aPod } from '../support/fake-node.ts';

type Context = Pick<NonNullable<Container['securityContext']>, 'appArmorProfile' | 'seccompProfile'>;

const root = mkdtempSync(join(tmpdir(), 'berth-profiles-'));
const seccompDirectory = join(root, 'seccomp');
mkdirSync(join(seccompDirectory, 'team'), { recursive: true });
writeFileSync(join(seccompDirectory, 'team/web.json'), '{"defaultAction":"SCMP_ACT_LOG"}');
writeFileSync(join(seccompDirectory, 'text'), 'unconfined');
writeFileSync(join(root, 'outside.json'), '{}');
afterAll(() => rmSync(root, { recursive: true }));

interface Case {
  readonly own?: Context;
  readonly ofPod?: Context;
  readonly annotation?: string;
  readonly features?: readonly string[];
}

function profilesOf({ annotation, features = ['apparmor', 'seccomp'], ofPod = {}, own = {} }: Case) {
  const annotations =
    annotation === undefined ? {} : { 'container.apparmor.security.beta.kubernetes.io/web': annotation };
  const pod = aPod({ securityContext: ofPod }, { annotations });
  return securityProfiles(pod, { name: 'web', securityContext: own }, { seccompDirectory, features });
}

const local = (localhostProfile: string) => ({ type: 'Localhost', localhostProfile });
const unconfined = { appArmorProfile: { type: 'Unconfined' } };

test.each<[Case, unknown]>([
  [{}, 'default'],
  [{ own: unconfined }, 'unconfined'],
  [{ ofPod: unconfined }, 'unconfined'],
  [{ own: { appArmorProfile: { type: 'RuntimeDefault' } }, ofPod: unconfined }, 'default'],
  [{ annotation: 'unconfined' }, 'unconfined'],
  [{ annotation: 'localhost/strict', ofPod: unconfined }, { name: 'strict' }],
  [{ ofPod: { appArmorProfile: local('strict') } }, { name: 'strict' }],
])('with %j the AppArmor profile is %j', async (given, wanted) => {
  expect((await profilesOf(given)).appArmor).toEqual(wanted);
});

test('a seccomp profile is read from the directory of the node', async () => {
  const { seccomp } = await profilesOf({ ofPod: { seccompProfile: local('team/web.json') } });
  expect(seccomp).toEqual({ json: '{"defaultAction":"SCMP_ACT_LOG"}' });
});

test.each<[Case, string]>([
  [{ annotation: 'localhost/strict', features: ['seccomp'] }, 'AppArmor is not enabled on this node'],
  [{ own: { appArmorProfile: local('unconfined') } }, 'use the type Unconfined'],
  [{ own: { seccompProfile: local('missing.json') } }, 'this node has no file'],
  [{ own: { seccompProfile: local('../outside.json') } }, 'this node has no file'],
  [{ own: { seccompProfile: local('text') } }, 'must contain a JSON object'],
  [{ own: { seccompProfile: local('team/web.json') }, features: [] }, 'does not support seccomp'],
])('with %j the container does not start: %s', async (given, message) => {
  await expect(profilesOf(given)).rejects.toThrow(message);
});
