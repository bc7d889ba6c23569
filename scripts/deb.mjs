// `npm run deb [DIRECTORY [x64|arm64]]` builds a Debian and Ubuntu package. It contains everything that `npm
// pack` packs, including Node, the systemd units and the completion scripts. `berth server install` or `berth agent
// install` sets up the service.
import { cpSync, mkdirSync, readdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { shells } from '../packages/cli/src/help/shells.ts';
import { debianDependencies } from '../packages/cli/src/service/debian-dependencies.ts';
import { machineDirectories, serviceRoles, unitName, unitText } from '../packages/cli/src/service/service-files.ts';
import { packDirectory } from '../packages/cli/src/volume/directory-packing.ts';
import { architectures } from './architectures.mjs';
import { buildInto, readJson, removePrebuilds, scratchDirectory, setArchitecture } from './package-files.mjs';
import { root } from './setup.mjs';

const { description, version } = readJson(root, 'package.json');
const program = '/usr/bin/berth';
const home = '/usr/lib/berth';

const control = (architecture, kibibytes) => `Package: berth
Version: ${version}
Architecture: ${architecture}
Maintainer: Berth
Installed-Size: ${kibibytes}
Section: admin
Priority: optional
Depends: ${debianDependencies.depends}
Recommends: ${debianDependencies.recommends}
Description: ${description}
 One binary for the server, the agent and the CLI. Set up a service with
 "berth server install" or "berth agent install".
`;

const copyright = `Berth is licensed under the Apache License, Version 2.0: see ${home}/LICENSE.
The licences of Node.js and the bundled libraries are in ${home}/third-party-notices.txt.
`;

/** Counts as Debian's policy does. The result of `du` would depend on the file system. */
function installedKibibytes(tree) {
  return readdirSync(tree, { recursive: true, withFileTypes: true }).reduce(
    (sum, entry) => sum + (entry.isFile() ? Math.ceil(statSync(join(entry.parentPath, entry.name)).size / 1024) : 1),
    0,
  );
}

const whereSystemdRuns = '[ -d "$DPKG_ROOT/run/systemd/system" ] || exit 0';
const settings = `$DPKG_ROOT${machineDirectories.settings}`;
/** A marker file written on removal, so that the next installation enables exactly the units that were enabled. */
const wasEnabled = `${settings}/$unit.was-enabled`;
const units = serviceRoles.map(unitName).join(' ');
/**
 * dpkg removes the program before it purges, and tells `prerm` nothing of a purge. So every removal from a machine with
 * a service keeps the program here, until the next installation or the purge.
 */
const keptHome = `${home}-removed`;
const kept = `$DPKG_ROOT${keptHome}`;
const hasService = (role) =>
  `{ [ -e "${settings}/${role}.env" ] || [ -e "$DPKG_ROOT${machineDirectories.units}/${unitName(role)}.d/data-dir.conf" ]; }`;
const hasAnyService = `{ ${serviceRoles.map(hasService).join(' || ')}; }`;
const uninstall = `${keptHome}/berth uninstall`;
/** Containers keep running while an agent is replaced. Servers are upgraded one machine at a time. */
const scripts = {
  postinst: `rm -rf "${kept}"
${whereSystemdRuns}
systemctl daemon-reload
[ "$1" = configure ] || exit 0
[ -z "$2" ] || systemctl try-restart ${units}
for unit in ${units}; do
  [ -e "${wasEnabled}" ] || continue
  systemctl enable "$unit"
  systemctl start "$unit" || echo "berth: $unit did not start: see journalctl -u $unit" >&2
  rm "${wasEnabled}"
done`,
  prerm: `${whereSystemdRuns}
[ "$1" = remove ] || exit 0
for unit in ${units}; do
  if [ -d "${settings}" ] && systemctl is-enabled --quiet "$unit"; then touch "${wasEnabled}"; fi
done
systemctl disable --now ${units}
${hasAnyService} || exit 0
rm -rf "${kept}"
cp -al "$DPKG_ROOT${home}" "${kept}" 2>/dev/null || { rm -rf "${kept}"; cp -a "$DPKG_ROOT${home}" "${kept}"; } || rm -rf "${kept}"
${hasService('agent')} || exit 0
echo "berth: the pods of this node, the ingress proxy and the network rules keep running without an agent"
echo "berth: until the package is purged (apt purge berth). A purge keeps the data."`,
  // Data is kept, because external volumes may be mounted below it. Run "berth uninstall" before removing the package
  // to delete it. A failed cleanup does not fail the purge, because Docker may have been removed for good.
  postrm: `rm -rf "$DPKG_ROOT${home}/node_modules"
if [ "$1" = purge ]; then
  if [ ! -d "$DPKG_ROOT/run/systemd/system" ] || ! ${hasAnyService}; then
    rm -rf "${kept}"
  elif [ ! -x "${kept}/berth" ]; then
    echo "berth: pods and network rules may remain. To remove them, install the package again and run: berth uninstall" >&2
  elif "${kept}/berth" uninstall --keep-data; then
    rm -rf "${kept}"
    echo "berth: the data directories were kept (by default in /var/lib/berth)."
  else
    echo "berth: pods and network rules may remain. Remove the cause, then run: ${uninstall} --keep-data && rm -r ${keptHome}" >&2
  fi
  rm -rf "${settings}"
fi
${whereSystemdRuns}
systemctl daemon-reload`,
};

/**
 * Entries belong to root, and their modes do not depend on the builder's umask. It takes the variables of `dpkg-deb`:
 * `SOURCE_DATE_EPOCH` is the latest time of an entry, and `DPKG_DEB_COMPRESSOR_LEVEL` the level of gzip.
 */
function compressedArchive(directory, { DPKG_DEB_COMPRESSOR_LEVEL: level = 9, SOURCE_DATE_EPOCH: epoch = Infinity }) {
  const entries = packDirectory(directory, (entry) => {
    const { mode, mtime, name, type } = entry;
    // Any other name needs an extended header, which dpkg rejects.
    if (!/^[ -~]{1,155}$/.test(name) || basename(name).length > 99)
      throw new Error(`the package cannot contain ${name}: expected a shorter path in ASCII`);
    const plainMode = type === 'directory' || mode & 0o111 ? 0o755 : 0o644;
    const time = new Date(Math.min(mtime, epoch * 1000));
    return { ...entry, uid: 0, gid: 0, mode: type === 'symlink' ? 0o777 : plainMode, mtime: time };
  });
  // Every dpkg version supports gzip.
  return pipeline(entries, createGzip({ level: Number(level) }), buffer);
}

/** A Debian package is an `ar` archive of its format's version and two tar archives. */
async function packDeb(directory, file, env) {
  const members = Object.entries({
    'debian-binary': Buffer.from('2.0\n'),
    'control.tar.gz': await compressedArchive(join(directory, 'control'), env),
    'data.tar.gz': await compressedArchive(join(directory, 'data'), env),
  }).flatMap(([name, content]) => {
    const header = [name, 0, 0, 0, 100644, content.length].map((value, at) =>
      `${value}`.padEnd([16, 12, 6, 6, 8, 10][at]),
    );
    return [Buffer.from(`${header.join('')}\`\n`), content, Buffer.alloc(content.length % 2, '\n')];
  });
  writeFileSync(file, Buffer.concat([Buffer.from('!<arch>\n'), ...members]));
}

/** Packs an installation that `setArchitecture` has prepared into the directory `target`. Returns the package's path. */
export async function writeDeb(installation, architecture, target, env = {}) {
  const { debian } = architectures[architecture];
  using scratch = scratchDirectory();
  const tree = join(scratch.path, 'data');
  const write = (path, text, mode = 0o644) => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    writeFileSync(join(tree, path), text, { mode });
  };
  cpSync(installation, join(tree, home), { recursive: true });
  removePrebuilds(join(tree, home), (name) => !name.startsWith('linux-'));
  write('usr/share/doc/berth/copyright', copyright);
  symlinkSync('../../../lib/berth/docs', join(tree, 'usr/share/doc/berth/manual'));
  for (const [name, text] of Object.entries(scripts))
    write(`../control/${name}`, `#!/bin/sh\nset -e\n${text}\n`, 0o755);
  for (const role of serviceRoles)
    write(join(machineDirectories.packagedUnits, unitName(role)), unitText(role, program));
  for (const { packagedPath, script } of Object.values(shells)) write(packagedPath, `${script}\n`);
  mkdirSync(join(tree, dirname(program)), { recursive: true });
  symlinkSync('../lib/berth/berth', join(tree, program));
  write('../control/control', control(debian, installedKibibytes(tree)));
  const file = join(target, `berth_${version}_${debian}.deb`);
  mkdirSync(target, { recursive: true });
  await packDeb(scratch.path, file, { ...process.env, ...env });
  return file;
}

if (import.meta.main) {
  const [target = root, architecture = process.arch] = process.argv.slice(2);
  if (!Object.hasOwn(architectures, architecture))
    throw new Error(`the architecture must be x64 or arm64, got ${architecture}`);
  using installation = scratchDirectory();
  await buildInto(installation.path);
  await setArchitecture(installation.path, architecture);
  process.stdout.write(`${await writeDeb(installation.path, architecture, resolve(target))}\n`);
}
