// The architectures of the packages, and the checks of the binaries that differ between them.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { buildFile } from '../packages/upgrade/src/build.ts';

/** By Node's name. `elfMachine` is the field `e_machine` of an ELF header. */
export const architectures = {
  x64: { debian: 'amd64', elfMachine: 62 },
  arm64: { debian: 'arm64', elfMachine: 183 },
};

/** These paths are relative to the root of an installation. */
export const nodeDirectory = (architecture) => `packages/node_modules/node-linux-${architecture}`;
export const prebuildsDirectory = 'packages/node_modules/classic-level/prebuilds';

/** Undefined unless the file is an ELF file. Both architectures are little-endian. */
function elfMachineOf(path) {
  const content = readFileSync(path);
  return content.length >= 20 && content.toString('latin1', 0, 4) === '\x7fELF' ? content.readUInt16LE(18) : undefined;
}

/** Throws unless the installation in `home` has the binaries of the architecture, and no other ELF file. */
export function expectArchitecture(home, architecture) {
  const binaries = readdirSync(home, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => join(parentPath, name))
    .map((path) => ({ path: relative(home, path), machine: elfMachineOf(path) }))
    .filter(({ machine }) => machine !== undefined);
  const nameOf = (machine) =>
    Object.keys(architectures).find((name) => architectures[name].elfMachine === machine) ?? `ELF machine ${machine}`;
  const problems = binaries
    .filter(({ machine }) => nameOf(machine) !== architecture)
    .map(({ machine, path }) => `${path} is for ${nameOf(machine)}`);
  for (const needed of [`${nodeDirectory(architecture)}/bin/node`, `${prebuildsDirectory}/linux-${architecture}/`])
    if (!binaries.some(({ path }) => path.startsWith(needed))) problems.push(`there is no binary at ${needed}`);
  const named = JSON.parse(readFileSync(join(home, buildFile), 'utf8')).architecture;
  if (named !== architecture) problems.push(`${buildFile} names ${named}`);
  if (problems.length > 0) throw new Error(`the package for ${architecture} is wrong: ${problems.join('; ')}`);
}

/** Throws unless the file has the `integrity` of its entry in package-lock.json. */
export function expectIntegrity(path, integrity) {
  const found = `sha512-${createHash('sha512').update(readFileSync(path)).digest('base64')}`;
  if (found !== integrity)
    throw new Error(`${path} has the integrity hash ${found}, but package-lock.json expects ${integrity}`);
}
