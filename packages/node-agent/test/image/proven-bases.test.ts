import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { digestOf, ImageStore } from '../../../../test/support/node-agent/image-store.ts';
import { PrivateImages } from '../../src/image/private-images.ts';
import { ProvenBases } from '../../src/image/proven-bases.ts';
import { silentLog } from '../../src/logging/log.ts';

const team = { namespace: 'team', uid: 'u1' };
const image = { id: 'sha256:a', names: [], sizeBytes: 1, user: '' };

test('a base image counts for an hour, and only for the namespace to which the registry has served it', async () => {
  let nowMs = 5;
  const bases = new ProvenBases({ ...realWorld.clock, monotonicMs: () => nowMs });
  bases.add(team, Promise.resolve(image));
  bases.add(team, Promise.reject(new Error('access denied')));
  nowMs += 3_599_999;
  expect(await bases.of(team)).toEqual([image]);
  for (const other of [{ namespace: 'other' }, { uid: 'u2' }])
    expect(await bases.of({ ...team, ...other })).toEqual([]);
  nowMs += 1;
  expect(await bases.of(team)).toEqual([]);
});

test('a private base image stays guarded after a restart, until it has another shared name', async () => {
  await using directory = await temporaryDirectory('bases');
  const [engine, reference] = [new ImageStore(), `registry.test/base@${digestOf('base')}`];
  const open = () => PrivateImages.open(`${directory.path}/private.json`, engine, silentLog);
  await (await open()).guard(reference);
  engine.names.set(reference, image.id);
  const restarted = await open();
  const isGuarded = (...names: string[]) => restarted.isGuarded({ names });
  expect([isGuarded(reference), isGuarded(reference, 'berth.local/team/web:1')]).toEqual([true, true]);
  for (const names of [[], [reference, 'registry.test/base:1'], [reference, `public@${digestOf('public')}`]])
    expect(isGuarded(...names)).toBe(false);
});
