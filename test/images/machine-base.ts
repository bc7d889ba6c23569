import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { root, run } from '../system/support/command.ts';

/** The programs that the Dockerfile and the agent need, in addition to Node and a shell. */
const programs = [
  'bash',
  'nft',
  'ip',
  'ss',
  'conntrack',
  'iptables',
  'nsenter',
  'flock',
  'setpriv',
  'mount',
  'umount',
  'unshare',
  'dd',
  'fallocate',
  'haproxy',
];
const applets = [
  'cat',
  'cp',
  'dirname',
  'env',
  'ln',
  'ls',
  'mkdir',
  'mv',
  'ps',
  'readlink',
  'rm',
  'rmdir',

  'sleep',
  'true',
  'uname',
];
const certificates = '/etc/ssl/certs/ca-certificates.crt';

/**
 * Creates a base image for Berth's image without a registry. It holds the pinned Node, npm, the node agent's tools with
 * their shared libraries, and a shell, all copied from this machine.
 */
export async function makeMachineBase(name: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'berth-base-image-'));
  try {
    const files = new Map<string, string>();
    for (const program of programs) addProgram(files, pathOf(program), `/usr/bin/${program}`);
    addProgram(files, realpathSync(join(root, 'node_modules/.bin/node')), '/usr/local/bin/node');
    addMatches(files, pathOf('iptables'));
    addNativeLibraries(files);
    addNpm(files);
    files.set('/bin/busybox', pathOf('busybox'));
    // The cache lists the libraries that are outside the loader's default directories.
    for (const file of [certificates, '/etc/ld.so.cache']) if (existsSync(file)) files.set(file, file);
    for (const [at, source] of files) copy(source, join(directory, 'files', at));
    for (const applet of applets) link('busybox', join(directory, 'files/bin', applet));
    link('/usr/bin/bash', join(directory, 'files/bin/sh'));
    link('/bin/env', join(directory, 'files/usr/bin/env'));
    link('../lib/node_modules/npm/bin/npm-cli.js', join(directory, 'files/usr/local/bin/npm'));
    for (const path of ['tmp', 'root', 'var/lib', 'opt'])
      mkdirSync(join(directory, 'files', path), { recursive: true });
    writeFileSync(join(directory, 'files/etc/passwd'), 'root:x:0:0:root:/root:/bin/sh\n');
    const archive = join(directory, 'image.tar');
    await run('tar', ['--create', '--file', archive, '--directory', join(directory, 'files'), '.']);
    const changes = [
      'ENV PATH=/usr/local/bin:/usr/bin:/bin',
      ...(existsSync(certificates)
        ? [`ENV NODE_EXTRA_CA_CERTS=${certificates} npm_config_cafile=${certificates}`]
        : []),
      ...npmRegistry(),
    ];
    await run('docker', ['import', ...changes.flatMap((change) => ['--change', change]), archive, name]);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function pathOf(program: string): string {
  return execFileSync('sh', ['-c', `PATH="$PATH:/usr/sbin:/sbin" command -v ${program}`], { encoding: 'utf8' }).trim();
}

/** Adds a program at the given path, and its shared libraries at their original paths. */
function addProgram(files: Map<string, string>, source: string, at: string): void {
  files.set(at, source);
  const listing = execFileSync('ldd', [source], { encoding: 'utf8' });
  for (const [, library = ''] of listing.matchAll(/(?:=>\s*)?(\/\S+)\s+\(0x/g)) files.set(library, library);
}

/** iptables loads its matches and targets from a directory beside its library. */
function addMatches(files: Map<string, string>, iptables: string): void {
  const library = /\s(\/\S+\/libxtables\.so\S*)/.exec(execFileSync('ldd', [iptables], { encoding: 'utf8' }))?.[1];
  if (library === undefined) throw new Error(`${iptables} is not linked with libxtables`);
  const directory = join(dirname(realpathSync(library)), 'xtables');
  for (const file of readdirSync(directory)) files.set(join(directory, file), join(directory, file));
}

/**
 * Adds the libraries that native npm modules link with and that Node itself no longer links with, as in a Node image.
 */
function addNativeLibraries(files: Map<string, string>): void {
  const libc = /\s(\/\S+\/libc\.so\.6)\s/.exec(execFileSync('ldd', [pathOf('bash')], { encoding: 'utf8' }))?.[1];
  if (libc === undefined) throw new Error('bash is not linked with libc.so.6');
  for (const name of ['librt.so.1', 'libpthread.so.0', 'libdl.so.2', 'libm.so.6', 'libgcc_s.so.1', 'libstdc++.so.6']) {
    const library = join(dirname(libc), name);
    if (existsSync(library)) files.set(library, library);
  }
}

function addNpm(files: Map<string, string>): void {
  const npm = dirname(dirname(realpathSync(pathOf('npm'))));
  files.set('/usr/local/lib/node_modules/npm', npm);
}

/** Passes on this machine's npm registry setting, if there is one. */
function npmRegistry(): readonly string[] {
  const registry = process.env['npm_config_registry'];
  return registry === undefined || registry === '' ? [] : [`ENV npm_config_registry=${registry}`];
}

/** Copies a file or directory, following symbolic links. */
function copy(source: string, at: string): void {
  mkdirSync(dirname(at), { recursive: true });
  cpSync(source, at, { recursive: true, dereference: true });
}

function link(target: string, at: string): void {
  mkdirSync(dirname(at), { recursive: true });
  symlinkSync(target, at);
}
