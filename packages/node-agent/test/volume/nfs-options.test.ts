import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { VolumeMounter, type VolumeMounterOptions } from '../../src/volume/volume-mounter.ts';
import { aPod } from '../support/fake-node.ts';

async function mountedWith(options: string): Promise<readonly string[]> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'berth-nfs-options-'));
  const given: string[] = [];
  const mounts = {
    isMounted: async () => false,
    mountNfs: async (_source: unknown, _path: string, own: readonly string[]) => void given.push(...own),
  };
  const directories = new PodDirectories({ root: directory.path, dataDir: '/disk', runtimeDir: '/memory' });
  const volume = { name: 'photos', nfs: { server: '192.0.2.9', path: '/photos' } };
  const pod = aPod({ volumes: [volume] }, { annotations: { 'nfs.berth.dev/photos': options } });
  await new VolumeMounter({ directories, mounts } as unknown as VolumeMounterOptions).mount(pod, volume);
  return given;
}

test('an nfs volume of a pod is mounted with the options of its annotation', async () => {
  expect(await mountedWith('nfsvers=3,nolock,soft')).toEqual(['nfsvers=3', 'nolock', 'soft']);
});

test.each(['bind', 'remount', 'addr=192.0.2.1', 'vers=3 -o bind'])(
  'the option %s is not passed to mount',
  async (option) => {
    await expect(mountedWith(`soft,${option}`)).rejects.toThrow('is not allowed');
  },
);
