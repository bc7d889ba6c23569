// Requires: restic

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { OpenedTarget } from '../../control-plane/src/backup/opened-target.ts';
import { setTarget } from '../src/backup/targets.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { serveBucket } from './data/s3-bucket.ts';

test('keys for nodes are saved only if they can back up, and cannot delete a backup', async () => {
  await using cluster = await openCluster();
  await using directory = await temporaryDirectory('node-keys');
  const [root, file] = [join(directory.path, 'bucket'), join(directory.path, 'secret')];
  await Promise.all([mkdir(root), writeFile(file, 'secret')]);
  await using bucket = await serveBucket(root, 'servers');
  bucket.limitedKeys
    .set('appending', /\/locks\//)
    .set('deleting', /./)
    .set('lockless', /^$/);
  const terminal = recordingTerminal();
  const flags = { name: 'default', passwordFile: file, s3KeyId: 'servers', s3SecretFile: file };
  const set = (s3NodeKeyId?: string) =>
    setTarget(cluster.client, terminal, bucket.url, {
      ...flags,
      ...(s3NodeKeyId && { s3NodeKeyId, s3NodeSecretFile: file }),
    });
  await expect(set('lockless')).rejects.toThrow('the keys for nodes cannot make a backup');
  await expect(set('deleting')).rejects.toThrow('nothing was saved: the keys for nodes have deleted a test snapshot');
  await set('appending');
  expect(terminal.take().out.join('\n')).toContain('The nodes cannot delete backups');
  await set();
  expect(terminal.take().err.join('\n')).toContain('the nodes get the keys with which the servers delete backups');
});

test("a node gets its own keys, and not the servers'", () => {
  const own = { accessKeyId: 'servers', secretAccessKey: 'a', region: 'r' };
  const credentials = { ...own, nodeAccessKeyId: 'nodes', nodeSecretAccessKey: 'b' };
  const access = { url: 's3:https://s3.test/bucket', password: 'p', credentials };
  const target = new OpenedTarget('', access, { world: realWorld, temporaryDirectory: '' }, AbortSignal.abort());
  expect(target.nodeAccess('shop').credentials).toEqual({ accessKeyId: 'nodes', secretAccessKey: 'b', region: 'r' });
});
