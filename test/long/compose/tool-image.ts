import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, root, run } from '../../system/support/command.ts';
import { copyLibraries } from '../../system/support/test-image.ts';

/** Busybox and Node.js, from which the cases make their stand-ins for real applications. */
export const toolImage = 'berth.test/compose-tool:1';

/** The images that are built from it inherit the label. */
const label = 'berth.test/image=compose';

const assembly = String.raw`
mkdir -p bin etc owned run seeded tmp var www
cp /bin/busybox bin
for name in $(bin/busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
cp "$1" bin/node
${copyLibraries('"$1"')}
printf 'root:x:0:0::/:/bin/sh\napp:x:1000:1000::/owned:/bin/sh\n' >etc/passwd
printf 'root:x:0:\napp:x:1000:\nmedia:x:2000:app\n' >etc/group
ln -s /run var/run
echo seed >seeded/file
echo hello >www/index.html
chmod -R a+rX .
chown -R 1000:1000 owned run seeded
chmod 700 owned
chmod 750 seeded
chmod 1777 tmp
tar -c . | docker import -c 'ENV PATH=/bin' -c 'LABEL ${label}' - "$0"
`;

export async function buildToolImage(): Promise<void> {
  await using directory = await temporaryDirectory('compose-tool');
  await removeToolImage();
  const node = realpathSync(join(root, 'node_modules/.bin/node'));
  await run('sh', ['-ec', assembly, toolImage, node], { cwd: directory.path });
}

export async function removeToolImage(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', toolImage]);
  await attempt('docker', ['image', 'prune', '--force', '--filter', `label=${label}`]);
}
