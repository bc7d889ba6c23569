// Requires: dpkg-deb, git

import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { describePackage } from '../../../packages/upgrade/src/package-file.ts';
import { startPackageServer } from '../../packaging/package-server.ts';
import { run } from '../../system/support/command.ts';
import { currentPackage, releasedPackage } from './packages.ts';

test('the released command upgrades its server to the current package and back', async () => {
  await using directory = await temporaryDirectory('released-upgrade');
  const [released, current] = [await releasedPackage('bcc77c2'), await currentPackage(directory.path)];
  const installed = join(directory.path, 'installed');
  await run('dpkg-deb', ['--extract', released, installed]);
  await using server = await startPackageServer(join(installed, 'usr/bin/berth'), join(directory.path, 'server'));
  for (const file of [current, released]) {
    await server.berth('upgrade', 'apply', file, '--force');
    const servers = (await server.berth('version')).replace(/^Client: .*/, '');
    expect(servers).toContain((await describePackage(file)).build.version);
  }
});
