import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, run } from '../../system/support/command.ts';
import { dataFile } from './change.ts';

const releases = ['web:1.0', 'api:1.0', 'api:1.1', 'api:1.2', 'worker:1.0', 'worker:1.1', 'store:1.0', 'report:1.0'];
const applets = ['cat', 'dd', 'httpd', 'ls', 'mkdir', 'sh', 'sleep', 'timeout', 'wget'];
const imageOf = (release: string): string => `berth.test/shop-${release}`;

/** Builds the images of the shop from busybox and `shop.sh`, in this machine's engine. */
export async function buildShopImages(directory: string): Promise<void> {
  const [root, archive] = [join(directory, 'image'), join(directory, 'image.tar')];
  for (const name of ['bin', 'srv/cgi-bin']) mkdirSync(join(root, name), { recursive: true });
  copyFileSync('/bin/busybox', join(root, 'bin/busybox'));
  for (const applet of applets) symlinkSync('busybox', join(root, 'bin', applet));
  writeFileSync(join(root, 'bin/shop'), dataFile('shop.sh'), { mode: 0o755 });
  writeFileSync(join(root, 'srv/healthz'), '');
  symlinkSync('/bin/shop', join(root, 'srv/cgi-bin/orders'));
  symlinkSync('/etc/pages/index.html', join(root, 'srv/index.html'));
  await run('tar', ['--create', '--file', archive, '--directory', root, '.']);
  await removeShopImages();
  for (const release of releases) {
    const [role, version] = release.split(':');
    const changes = [`ENV ROLE=${role} VERSION=${version} PATH=/bin`, 'CMD ["/bin/shop"]'];
    await run('docker', ['import', ...changes.flatMap((line) => ['--change', line]), archive, imageOf(release)]);
  }
}

export async function removeShopImages(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', ...releases.map(imageOf)]);
}
