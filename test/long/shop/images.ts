import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { makePackageImage } from '../../images/package-image.ts';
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
    await makePackageImage(baseOf(part), packages);
    writeFileSync(join(context, 'Dockerfile'), dockerfile.replace(installation, `FROM ${baseOf(part)}\n`));
    for (const { image, flags } of own)
      await run('docker', ['build', '--network', 'none', '--force-rm', '--tag', image, ...flags, context]);
  }
}

export async function removeShopImages(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', ...shopImages, ...builds.map(({ part }) => baseOf(part))]);
}
