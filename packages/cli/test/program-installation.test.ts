import { expect, test } from 'vitest';

interface Distribution {
  readonly name: string;
}

interface Wishes {
  readonly docker?: boolean;
  readonly optional?: readonly string[];
}

const script = (name: string): Promise<unknown> => import(new URL(`../../../scripts/${name}`, import.meta.url).href);
const { distributionOf, packagesOf, programNames } = (await script('program-table.mjs')) as {
  distributionOf: (osRelease: string, debianVersion?: string) => Distribution;
  packagesOf: (program: string, distribution: Distribution) => readonly string[] | undefined;
  programNames: readonly string[];
};
const { installPrograms } = (await script('program-installation.mjs')) as {
  installPrograms: (machine: unknown, names: readonly string[], wishes: Wishes) => Promise<unknown>;
};

const debian12 = distributionOf('PRETTY_NAME="Debian 12"\nID=debian', '12.11\n');
const debian13 = distributionOf('PRETTY_NAME="Debian 13"\nID=debian', '13.1\n');
const ubuntu = distributionOf('PRETTY_NAME="Ubuntu 24.04"\nID=ubuntu\nID_LIKE=debian', 'trixie/sid\n');
const mint = distributionOf('PRETTY_NAME="Linux Mint"\nID=linuxmint\nID_LIKE="ubuntu debian"', 'trixie/sid\n');
const fedora = distributionOf('PRETTY_NAME="Fedora 42"\nID=fedora');
const alma = distributionOf('PRETTY_NAME="AlmaLinux 10"\nID="almalinux"\nID_LIKE="rhel centos fedora"');
const arch = distributionOf('PRETTY_NAME="Arch Linux"\nID=arch');
const suse = distributionOf('PRETTY_NAME="openSUSE"\nID="opensuse-tumbleweed"\nID_LIKE="opensuse suse"');

interface Setting {
  readonly installed?: readonly string[];
  readonly isRoot?: boolean;
  readonly agrees?: boolean;
  readonly isEngineRunning?: boolean;
  readonly otherEngine?: string;
  /** The output of the package manager for each argument that makes it fail. */
  readonly failures?: Readonly<Record<string, string>>;
  /** Programs that their package does not contain. */
  readonly absent?: readonly string[];
}

/** A machine whose package manager installs the programs of the table. */
function machineWith(distribution: Distribution, setting: Setting = {}) {
  const { absent = [], agrees = true, failures = {}, isRoot = true } = setting;
  const installed = new Set(setting.installed);
  const seen = { questions: [] as string[], commands: [] as string[], notes: [] as string[], starts: 0 };
  const machine = {
    distribution,
    isRoot,
    has: (name: string) => installed.has(name),
    elevation: () => (isRoot ? { prefix: [], description: '' } : undefined),
    engineResponds: () => installed.has('docker') && (setting.isEngineRunning === true || seen.starts > 0),
    otherEngine: () => setting.otherEngine,
    startEngine: () => seen.starts++,
    confirm: (question: string) => seen.questions.push(question) > 0 && agrees,
    step: (_: string, work: () => unknown) => work(),
    note: (text: string) => seen.notes.push(text),
    async run(command: readonly string[]) {
      seen.commands.push(command.join(' '));
      const output = command.flatMap((word) => failures[word] ?? []);
      if (output.length > 0) throw new Error(output.join('\n'));
      for (const name of programNames.filter((each) => !absent.includes(each)))
        if (packagesOf(name, distribution)?.every((each) => command.includes(each))) installed.add(name);
    },
  };
  const ensure = (names: readonly string[], wishes: Wishes = {}) => installPrograms(machine, names, wishes);
  return { ensure, installed, seen };
}

test.each<[Distribution, string]>([
  [debian12, 'docker.io ca-certificates iptables nftables'],
  [debian13, 'docker.io ca-certificates docker-cli iptables nftables'],
  [ubuntu, 'docker.io ca-certificates iptables nftables'],
  [mint, 'docker.io ca-certificates iptables nftables'],
  [fedora, 'moby-engine docker-cli iptables-nft nftables'],
  [arch, 'docker iptables-nft nftables'],
  [suse, 'docker iptables nftables'],
])('on $name, one question covers Docker and the missing programs', async (distribution, packages) => {
  const { ensure, seen } = machineWith(distribution, { installed: ['ip'] });
  await ensure(['nft', 'ip'], { docker: true });
  expect(seen.questions).toEqual([`Berth will install Docker Engine, docker, iptables, nft (packages: ${packages}).`]);
  expect(seen.commands.at(-1)).toMatch(new RegExp(` ${packages}$`));
  expect(seen.starts).toBe(1);
});

test('on Debian 13, a running engine without a client gets only the client', async () => {
  const { ensure, seen } = machineWith(debian13, { installed: ['dockerd', 'iptables'], isEngineRunning: true });
  await ensure([], { docker: true });
  expect(seen.commands.at(-1)).toMatch(/^apt-get -o DPkg::Lock::Timeout=\d+ install .*recommends docker-cli$/);
  expect(seen.starts).toBe(0);
});

test('a machine that has everything is asked nothing', async () => {
  const { ensure, seen } = machineWith(arch, { installed: ['docker', 'nft'], isEngineRunning: true, isRoot: false });
  await ensure(['nft'], { docker: true });
  expect(seen).toEqual({ questions: [], commands: [], notes: [], starts: 0 });
});

test.each<[Distribution, string | undefined]>([
  [debian12, undefined],
  [debian13, undefined],
  [ubuntu, 'chromium, kubectl are'],
  [fedora, 'docker-registry, locust, mmdebstrap, patchelf, qemu-aarch64, wireguard-go are'],
  [arch, 'docker-registry, locust, mmdebstrap, patchelf, qemu-aarch64, wireguard-go are'],
  [suse, 'busybox, docker-registry, locust, mmdebstrap, patchelf, pebble, qemu-aarch64, wireguard-go are'],
])('on $name, every program is installed or named in the error', async (distribution, named) => {
  const { ensure, installed } = machineWith(distribution);
  const error = await ensure(programNames).then(
    () => undefined,
    ({ message }: Error) => message,
  );
  const missing = programNames.filter((name) => !installed.has(name));
  expect(error?.split(' missing: no package is available')[0]).toBe(named);
  expect(missing.join(', ')).toBe(named?.replace(/ (?:is|are)$/, '') ?? '');
});

test.each<[Distribution, string]>([
  [alma, 'No match for argument: restic'],
  [debian12, 'E: Unable to locate package restic'],
  [ubuntu, "E: Package 'restic' has no installation candidate"],
  [arch, 'error: target not found: restic'],
  [suse, "No provider of 'restic' found."],
])('on $name, a package that the repositories lack is named, and the others are installed', async (system, output) => {
  const { ensure, installed, seen } = machineWith(system, { failures: { restic: output } });
  await expect(ensure(['restic', 'nft'])).rejects.toThrow(
    `restic is missing: no package is available for ${system.name}`,
  );
  expect([...installed]).toEqual(['nft']);
  expect(seen.questions).toHaveLength(1);
});

test('a failed refresh matters only if a package is then unknown', async () => {
  const failures = { update: 'E: Could not resolve the mirror', restic: 'E: Unable to locate package restic' };
  const { ensure } = machineWith(debian12, { failures });
  await ensure(['nft']);
  await expect(ensure(['restic'])).rejects.toThrow('restic is missing: E: Could not resolve the mirror');
});

test.each<[string, Distribution, Setting, string]>([
  [
    'without root',
    debian12,
    { isRoot: false },
    'nft, ip are missing: only root can install packages (nftables iproute2)',
  ],
  ['if the user declines', debian12, { agrees: false }, 'nft, ip are missing: the installation was declined'],
  ['on an unknown system', distributionOf(''), {}, 'nft, ip are missing: no package is available for this system'],
])('%s, nothing is installed and the error names each program', async (_, distribution, setting, message) => {
  const { ensure, seen } = machineWith(distribution, setting);
  await expect(ensure(['nft', 'ip'])).rejects.toThrow(message);
  expect(seen.commands).toEqual([]);
});

test('a package that does not provide its program is an error', async () => {
  await expect(machineWith(debian12, { absent: ['wg'] }).ensure(['wg'])).rejects.toThrow('wg is missing: its package');
});

test('a missing optional program is reported, but is no error', async () => {
  const { ensure, seen } = machineWith(fedora);
  const result = await ensure(['nft'], { optional: ['wireguard-go', 'haproxy'] });
  expect(result).toEqual({ hasChanged: true, missing: ['wireguard-go'] });
  expect(seen.notes).toEqual([expect.stringContaining('wireguard-go is missing')]);
  expect(seen.commands).toEqual(['dnf install -y nftables haproxy', 'systemctl disable --now haproxy.service']);
});

test.each<[Setting, string]>([
  [{ isRoot: false }, 'Docker Engine is not installed, and installing it needs root'],
  [{ isRoot: false, installed: ['docker', 'dockerd'] }, 'does not respond to this user'],
  [{ otherEngine: 'unix:///desktop.sock' }, 'the Docker Engine at unix:///desktop.sock does not respond'],
])('nothing is installed for an engine that would stay unusable: %j', async (setting, message) => {
  const { ensure, seen } = machineWith(debian12, setting);
  await expect(ensure(['nft'], { docker: true })).rejects.toThrow(message);
  expect(seen).toEqual({ questions: [], commands: [], notes: [], starts: 0 });
});
