import { once } from 'node:events';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type Namespace, type Pod, sealAnnotation } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { checkSealedMounts } from '../../src/container/sealed-mounts.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import type { PodDirectories } from '../../src/volume/pod-directories.ts';

function check(namespace: string, path: string, entriesMax?: number): Promise<void> {
  const config = new ConfigStore();
  const sealed: Namespace = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'x', annotations: { [sealAnnotation]: 'true' } },
    spec: {},
  };
  config.put('Namespace', sealed);
  const container = { name: 'c', volumeMounts: [{ name: 'v', mountPath: '/v', readOnly: true }] };
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace },
    spec: { containers: [container], volumes: [{ name: 'v', hostPath: { path } }] },
  };
  const directories = { own: String, hostPath: String } as unknown as PodDirectories;
  return checkSealedMounts({ access: directAccess(), directories }, config, pod, container, entriesMax);
}

test('a sealed container does not start with a socket in its host directory', async () => {
  await using directory = await temporaryDirectory('seal');
  const at = (path: string) => join(directory.path, path);
  for (const path of ['config', 'data.copy-x']) await mkdir(at(path));
  await using server = createServer();
  await once(server.listen(at('data.copy-x/db')), 'listening');
  await writeFile(at('config/file'), '');
  await symlink(at('data.copy-x/db'), at('config/link'));

  await expect(check('x', directory.path)).rejects.toThrow(`${at('data.copy-x/db')} is a socket`);
  await expect(check('x', at('config/link'))).rejects.toThrow(`${at('config/link')} is a socket`);
  await expect(check('x', at('config'), 1)).rejects.toThrow('has more than 1 entries');
  await check('x', at('config'), 2);
  await check('x', at('config/file'));
  await check('x', at('data.copy-x'));
  await check('other', directory.path);
});
