// Installs what a fresh machine lacks: the locked npm packages, a Docker Engine, the tools of the node agent and of the tests.
// Plain JavaScript for Node >= 20, since it runs before anything is installed.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { confirm, step } from './terminal.mjs';

export const root = fileURLToPath(new URL('..', import.meta.url));
const nodePath = 'node_modules/.bin/node';
/** The pinned Node 24 that runs everything of Berth. */
export const node = join(root, nodePath);

const isRoot = process.getuid?.() === 0;
// An ordinary user's path often lacks the places of `nft` and `ip`.
const searchPath = { ...process.env, PATH: `${process.env.PATH}:/usr/local/sbin:/usr/sbin:/sbin` };
const answers = (command, ...args) => spawnSync(command, args, { stdio: 'ignore', env: searchPath }).status === 0;
const has = (command) => answers('sh', '-c', `command -v ${command}`);

/** Ends with a sentence on a Node that cannot run what comes next. */
function expectNode() {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < 20)
    throw new Error(
      `Node 20 or newer is needed to set Berth up, this is ${process.version}; it brings its own Node 24 for the rest`,
    );
}

const stamp = join(root, 'node_modules/.berth-lock');
const lockHash = () =>
  createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');
/** A registry that says nothing for so long counts as out of reach. npm itself would wait for minutes, package by package. */
const registryLimitMs = 20_000;

/** Whether the installed packages are those of package-lock.json. */
export function arePackagesCurrent() {
  return existsSync(node) && existsSync(stamp) && readFileSync(stamp, 'utf8') === lockHash();
}

/** Installs the packages of package-lock.json, once per lock file. Those that are installed stay when the new ones cannot be had. */
export async function ensurePackages() {
  expectNode();
  if (arePackagesCurrent()) return;
  await step('npm packages of package-lock.json', async () => {
    const silence = registrySilence();
    const source = silence === undefined ? [] : ['--offline'];
    try {
      const replaces = existsSync(node);
      if (replaces) await installAside(source);
      await installPackages(root, replaces ? [...source, '--prefer-offline'] : source);
    } catch (error) {
      if (silence === undefined) throw error;
      const kept = existsSync(node)
        ? ' The installed packages are untouched: `./berth` and `npm run down` use them.'
        : '';
      throw new Error(
        `the packages of package-lock.json have to be fetched, but the npm registry is out of reach (${silence}). Check the network and \`npm config get registry\`, then try again.${kept}`,
        { cause: error },
      );
    }
    // npm leaves out optional packages that its cache lacks, without a word: the next run asks again.
    if (silence !== undefined) return "from npm's cache";
    writeFileSync(stamp, lockHash());
  });
}

/** Why npm's registry cannot be reached; undefined when it answers. A refusal is an answer: not every mirror knows a ping. */
function registrySilence() {
  const ping = ['ping', '--loglevel=error', '--color=false', '--fetch-retries=1', '--fetch-retry-mintimeout=200'];
  const { error, stderr } = spawnSync('npm', ping, {
    cwd: root,
    encoding: 'utf8',
    timeout: registryLimitMs,
    killSignal: 'SIGKILL',
  });
  if (error?.code === 'ETIMEDOUT') return `no answer within ${registryLimitMs / 1000} s`;
  return /\bcode (ENOTFOUND|EAI_\w+|ECONN\w+|E\w+UNREACH|\w+TIMED?OUT|E50[234])\b/.exec(stderr ?? '')?.[1];
}

async function installPackages(folder, flags) {
  await run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error', ...flags], { cwd: folder });
  if (!existsSync(join(folder, nodePath)))
    throw new Error(
      `npm ci brought no Node 24 for ${process.platform} on ${process.arch}: it is an optional package, for Linux on x64 and arm64`,
    );
}

/** `npm ci` begins by emptying node_modules. A trial in another folder shows that it will get through, and fills npm's cache. */
async function installAside(flags) {
  const folder = mkdtempSync(join(tmpdir(), 'berth-packages-'));
  const workspaces = readdirSync(join(root, 'packages')).map((name) => `packages/${name}/package.json`);
  try {
    for (const file of ['package.json', 'package-lock.json', '.npmrc', ...workspaces])
      if (existsSync(join(root, file))) cpSync(join(root, file), join(folder, file));
    await installPackages(folder, [...flags, '--ignore-scripts']);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Names of a package in the distributions that Berth knows; `undefined` where it is part of the base system. */
const packages = {
  'apt-get': {
    docker: ['docker.io'],
    nft: ['nftables'],
    ip: ['iproute2'],
    conntrack: ['conntrack'],
    iptables: ['iptables'],
    socat: ['socat'],
    busybox: ['busybox-static'],
    kubectl: ['kubernetes-client'],
    etcd: ['etcd-server'],
    'docker-compose': ['docker-compose'],
    protoc: ['protobuf-compiler'],
    curl: ['curl'],
    chromium: ['chromium', 'fonts-dejavu-core'],
  },
  dnf: {
    docker: ['moby-engine'],
    nft: ['nftables'],
    ip: ['iproute'],
    conntrack: ['conntrack-tools'],
    iptables: ['iptables-nft'],
    socat: ['socat'],
  },
  zypper: {
    docker: ['docker'],
    nft: ['nftables'],
    ip: ['iproute2'],
    conntrack: ['conntrack-tools'],
    iptables: ['iptables'],
    socat: ['socat'],
  },
  pacman: {
    docker: ['docker'],
    nft: ['nftables'],
    ip: ['iproute2'],
    conntrack: ['conntrack-tools'],
    iptables: ['iptables-nft'],
    socat: ['socat'],
  },
};
const installCommands = {
  'apt-get': [
    ['apt-get', 'update', '-qq'],
    ['apt-get', 'install', '-y', '-qq', '--no-install-recommends'],
  ],
  dnf: [['dnf', 'install', '-y', '-q']],
  zypper: [['zypper', '--non-interactive', 'install']],
  pacman: [['pacman', '-Sy', '--noconfirm', '--needed']],
};

async function installTools(tools) {
  const manager = Object.keys(packages).find((name) => has(name));
  const names = tools.flatMap((tool) => packages[manager]?.[tool] ?? []);
  if (manager === undefined || names.length === 0)
    throw new Error(`please install ${tools.join(', ')}: no known package manager offers it here`);
  const elevate = elevation(`${tools.join(', ')} must be installed (${manager} packages ${names.join(', ')})`);
  const commands = installCommands[manager];
  for (const [position, command] of commands.entries()) {
    const [program, ...args] = [...elevate, ...command, ...(position === commands.length - 1 ? names : [])];
    await run(program, args, { env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' } });
  }
}

/** What stands before a command so that root runs it: nothing, sudo, or a privileged container of the Docker Engine. */
function elevation(why) {
  if (isRoot) return [];
  if (answers('sudo', '-n', 'true')) return ['sudo', '-n'];
  if (answers('docker', 'info')) return [node, `${root}packages/cli/src/main.ts`, 'dev', 'as-root', '/usr/bin/env'];
  throw new Error(`${why}: run this once as root, or install them by hand`);
}

/**
 * Installs the tools that are missing. `programs` maps a tool of the table above to the command that proves it is there, whoever
 * installed it: a distribution's package often cannot stand beside another one with the same program.
 */
export async function ensureTools(programs) {
  const missing = Object.entries(programs)
    .filter(([, command]) => !has(command))
    .map(([tool]) => tool);
  if (missing.length === 0) return;
  await step(`installing ${missing.join(', ')} from the distribution`, () => installTools(missing));
}

/** A Docker Engine that answers: the running one, or the installed one started, or the distribution's installed after asking. */
export async function ensureDocker() {
  if (answers('docker', 'info')) return;
  if (!has('dockerd')) {
    const agreed = await confirm('No Docker Engine answers here. Berth installs the one of your distribution now.');
    if (!agreed) throw new Error('a Docker Engine is needed: install one, or let this command do it');
    await step('installing the Docker Engine of the distribution', () => installTools(['docker', 'iptables']));
    if (answers('docker', 'info')) return;
  }
  await step('starting the Docker Engine', startDocker);
}

async function startDocker() {
  if (!isRoot)
    throw new Error(
      'the Docker Engine does not answer and only root can start it (or: is your user in the docker group?)',
    );
  if (existsSync('/run/systemd/system')) {
    spawnSync('systemctl', ['start', 'docker'], { stdio: 'ignore' });
  } else {
    mkdirSync('/var/log', { recursive: true });
    const log = openSync('/var/log/berth-dockerd.log', 'a');
    spawn('dockerd', [], { detached: true, stdio: ['ignore', log, log] }).unref();
  }
  for (let attempt = 0; attempt < 300; attempt++) {
    if (answers('docker', 'info')) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(
    'the Docker Engine did not start within 30 s; see /var/log/berth-dockerd.log or `systemctl status docker`',
  );
}

/** Runs a command quietly; its output is shown only when it fails. */
function run(command, args, options = {}) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (chunk) => {
        output += chunk;
      });
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) resolve(undefined);
      else reject(new Error(`${[command, ...args].join(' ')} ended with ${code}\n${output.slice(-4000)}`));
    });
  });
}

/** Runs a command on this terminal and answers its exit code. */
export function runHere(command, args, options = {}) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: 'inherit', cwd: root, ...options });
    child.on('error', reject);
    child.on('close', (code, signal) => resolve(code ?? (signal === null ? 1 : 130)));
  });
}
