import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, root, run } from '../../system/support/command.ts';

export const shopDirectory: string = join(root, 'examples/shop');

/** The images in this machine's engine, with their directory of the example. Version 2 is for canaries. */
const builds = [
  { image: 'berth.local/shop/shop-db:1', part: 'db', flags: [] },
  { image: 'berth.local/shop/shop-web:1', part: 'web', flags: [] },
  { image: 'berth.local/shop/shop-web:2', part: 'web', flags: ['--build-arg', 'VERSION=2'] },
];
export const shopImages: readonly string[] = builds.map(({ image }) => image);

const baseOf = (part: string): string => `berth.test/shop-${part}-packages:1`;
const installation = /^FROM .*\nRUN apt-get update && apt-get install -y --no-install-recommends (.*?) && .*\n/;

/**
 * Unpacks the packages with their dependencies, and installs nothing on this machine. Their maintainer scripts do not
 * run, so this script does what the images need of them.
 */
const assembly = `
mkdir -p archives/partial root
apt-get install -y -qq --download-only --no-install-recommends -o Debug::NoLocking=1 -o Dir::State::status=/dev/null \
  -o Dir::Cache::archives="$PWD/archives" -o Dir::Cache::pkgcache= base-files coreutils dash libc-bin "$@"
for package in archives/*.deb; do dpkg-deb --extract "$package" root; done
rm -rf root/usr/share/doc root/usr/share/man root/usr/share/locale root/usr/share/i18n
# Only PostgreSQL's optional JIT compiler needs these, and they are a third of its image.
rm -f root/usr/lib/*/libLLVM* root/usr/lib/*/libz3* root/usr/lib/postgresql/*/lib/llvmjit*
rm -rf root/usr/lib/postgresql/*/lib/bitcode
echo root:x:0:0::/root:/bin/sh >root/etc/passwd
chroot root python3 -m compileall -qq /usr/lib
tar -C root -c . | docker import -c 'ENV PATH=/usr/bin:/bin' - "$0"
`;

/**
 * Builds the example's Dockerfiles without a registry, on a machine with their release of Debian. The first two
 * instructions, `FROM` and the installation, are replaced by an image of the same packages.
 */
export async function buildShopImages(): Promise<void> {
  await removeShopImages();
  for (const [part, own] of Map.groupBy(builds, (build) => build.part)) {
    await using directory = await temporaryDirectory('shop-image');
    const context = join(directory.path, 'context');
    cpSync(join(shopDirectory, part), context, { recursive: true });
    const dockerfile = readFileSync(join(context, 'Dockerfile'), 'utf8');
    const packages = installation.exec(dockerfile)?.[1]?.split(' ');
    if (packages === undefined) throw new Error(`${part}/Dockerfile does not match ${installation}`);
    await run('sh', ['-ec', assembly, baseOf(part), ...packages], { cwd: directory.path, timeoutMs: 400_000 });
    writeFileSync(join(context, 'Dockerfile'), dockerfile.replace(installation, `FROM ${baseOf(part)}\n`));
    for (const { image, flags } of own)
      await run('docker', ['build', '--network', 'none', '--force-rm', '--tag', image, ...flags, context]);
  }
}

export async function removeShopImages(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', ...shopImages, ...builds.map(({ part }) => baseOf(part))]);
}
