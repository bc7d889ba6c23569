// Builds the files of a release. release.mjs has checked the checkout.
import { copyFileSync, cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { buildFile } from '../packages/upgrade/src/build.ts';
import { architectures } from './architectures.mjs';
import { saveDataFixture } from './data-fixture.mjs';
import { writeDeb } from './deb.mjs';
import { buildInto, normalizeModes, readJson, run, scratchDirectory, setArchitecture } from './package-files.mjs';
import { billOfMaterials, checksums } from './release-documents.mjs';
import { root } from './setup.mjs';
import { step } from './terminal.mjs';

/** Writes the archive that `npm pack` would, without building again. `home` has the name `package`. */
function writeNpmPackage(home, file, epoch) {
  copyFileSync(join(root, 'README.md'), join(home, 'README.md'));
  normalizeModes(home);
  const reproducible = ['--sort=name', `--mtime=@${epoch}`, '--owner=0', '--group=0', '--numeric-owner'];
  run('tar', ['-czf', file, '--format=ustar', ...reproducible, '-C', dirname(home), basename(home)]);
}

export async function writeRelease(directory) {
  const { license, version } = readJson(root, 'package.json');
  const epoch = run('git', ['log', '-1', '--no-show-signature', '--format=%ct']).trim();
  const sums = join(directory, 'SHA256SUMS');
  const names = [];
  /** The path of a file that the checksums cover. */
  function output(name) {
    names.push(name);
    return join(directory, name);
  }
  mkdirSync(directory, { recursive: true });
  // The checksums are written last, so a directory without them is not a complete release.
  rmSync(sums, { force: true });
  using scratch = scratchDirectory();
  const built = join(scratch.path, 'built');
  const homeOf = (architecture) => join(scratch.path, architecture, 'package');

  await step('bundle and dashboard', async () => {
    await buildInto(built);
    const found = readJson(built, buildFile).version;
    const expected = `${version}+${run('git', ['rev-parse', 'HEAD']).slice(0, 7)}`;
    if (found !== expected) throw new Error(`the build has the version ${found}, expected ${expected}`);
    return found;
  });
  for (const [architecture, { debian }] of Object.entries(architectures)) {
    const home = homeOf(architecture);
    await step(`Node.js and native module for ${debian}`, async () => {
      cpSync(built, home, { recursive: true });
      await setArchitecture(home, architecture);
    });
    await step(`Debian package for ${debian}`, async () => {
      output(basename(await writeDeb(home, architecture, directory, { SOURCE_DATE_EPOCH: epoch })));
    });
    const npmName = `berth-${version}${architecture === 'x64' ? '' : `-${architecture}`}.tgz`;
    await step(`npm package for ${debian}`, () => writeNpmPackage(home, output(npmName), epoch));
  }
  await step('bill of materials and licences', () => {
    const release = { date: new Date(epoch * 1000), license, version: readJson(built, buildFile).version };
    const bill = billOfMaterials(release, readJson(built, 'third-party.json'));
    writeFileSync(output(`berth-${version}.cdx.json`), `${JSON.stringify(bill, null, 2)}\n`);
    copyFileSync(join(built, 'third-party-notices.txt'), output('third-party-notices.txt'));
    return `${bill.components.length} components`;
  });
  await step('data fixture', async () => {
    const count = await saveDataFixture(join(homeOf(process.arch), 'berth'), join(directory, 'fixtures', version));
    return `${count} objects`;
  });
  await step('checksums', () => writeFileSync(sums, checksums(directory, names)));
  process.stdout.write(`Berth ${version} is in ${directory}\n`);
}
