// The programs that the setup can install, and their packages in each distribution.
// Plain JavaScript for Node >= 20, since it runs before anything is installed.

/**
 * One row per command. `packages` applies to every distribution without an entry of its own, and `null` means that the
 * distribution has no package. `service` is a systemd unit that the package may start, and that Berth does not use.
 */
const programs = {
  arping: { packages: ['iputils'], apt: ['iputils-arping'] },
  // The tests copy it into images, so it must be statically linked. openSUSE installs that build under another name.
  busybox: { packages: ['busybox'], apt: ['busybox-static'], opensuse: null },
  // Ubuntu has only a snap.
  chromium: {
    apt: ['chromium', 'fonts-dejavu-core'],
    ubuntu: null,
    fedora: ['chromium', 'dejavu-sans-fonts'],
    arch: ['chromium', 'ttf-dejavu'],
    opensuse: ['chromium', 'dejavu-fonts'],
  },
  conntrack: { packages: ['conntrack-tools'], apt: ['conntrack'] },
  curl: { packages: ['curl'] },
  // Debian 13's docker.io only recommends the client.
  depmod: { packages: ['kmod'] },
  docker: { packages: ['docker'], apt: ['docker.io'], debian13: ['docker-cli'], fedora: ['docker-cli'] },
  'docker-compose': { packages: ['docker-compose'], fedora: ['/usr/bin/docker-compose'] },
  'docker-registry': { packages: null, apt: ['docker-registry'], service: 'docker-registry.service' },
  dockerd: { packages: ['docker'], apt: ['docker.io', 'ca-certificates'], fedora: ['moby-engine'] },
  'dpkg-deb': { packages: ['dpkg'] },
  etcd: { packages: ['etcd'], apt: ['etcd-server'], service: 'etcd.service' },
  fish: { packages: ['fish'] },
  git: { packages: ['git'] },
  haproxy: { packages: ['haproxy'], service: 'haproxy.service' },
  ip: { packages: ['iproute2'], fedora: ['iproute'] },
  iptables: { packages: ['iptables'], fedora: ['iptables-nft'], arch: ['iptables-nft'] },
  inotifywait: { packages: ['inotify-tools'] },
  // Fedora's package names contain the Kubernetes version, so dnf selects one by its file. Ubuntu has only a snap.
  kubectl: {
    debian12: ['kubernetes-client'],
    debian13: ['kubectl'],
    ubuntu: null,
    fedora: ['/usr/bin/kubectl'],
    arch: ['kubectl'],
    opensuse: ['kubernetes-client'],
  },
  // The users of the game day also need a DNS client.
  locust: { packages: null, apt: ['python3-locust', 'python3-dnspython'] },
  // It implements Lua 5.1, as Argo CD does.
  luajit: { packages: ['luajit'] },
  'mkfs.ext4': { packages: ['e2fsprogs'] },
  mariadbd: { packages: ['mariadb-server'], apt: ['mariadb-server-core', 'mariadb-client-core'], arch: ['mariadb'] },
  'mkfs.xfs': { packages: ['xfsprogs'] },
  mmdebstrap: { packages: null, apt: ['mmdebstrap', 'debian-archive-keyring'] },
  patchelf: { packages: null, apt: ['patchelf'] },
  named: { packages: ['bind'], apt: ['bind9'], service: 'named.service' },
  nft: { packages: ['nftables'] },
  openssl: { packages: ['openssl'] },
  pebble: { packages: ['pebble'], fedora: ['golang-github-letsencrypt-pebble'], opensuse: null },
  pg_amcheck: { packages: ['postgresql-contrib'], apt: ['postgresql'], arch: ['postgresql'] },
  postgres: {
    packages: ['postgresql-server'],
    apt: ['postgresql'],
    arch: ['postgresql'],
    service: 'postgresql.service',
  },
  protoc: { packages: ['protobuf-compiler'], arch: ['protobuf'], opensuse: ['protobuf-devel'] },
  // With the libraries that Node.js for arm64 needs.
  'qemu-aarch64': { packages: null, apt: ['qemu-user', 'libstdc++6-arm64-cross', 'libatomic1-arm64-cross'] },
  'qemu-system-x86_64': { packages: ['qemu-system-x86'], opensuse: ['qemu-x86'] },
  // `rclone serve s3` needs 1.65, which Debian 12 and Ubuntu 24.04 do not have. BERTH_TEST_RCLONE names another build.
  rclone: { packages: ['rclone'] },
  'redis-server': {
    packages: ['redis'],
    apt: ['redis-server'],
    fedora: ['/usr/bin/redis-server'],
    arch: ['valkey'],
    service: 'redis-server.service',
  },
  restic: { packages: ['restic'] },
  rsync: { packages: ['rsync'] },
  script: { packages: ['util-linux'], apt: ['bsdutils'], fedora: ['/usr/bin/script'] },
  setfacl: { packages: ['acl'] },
  setfattr: { packages: ['attr'] },
  socat: { packages: ['socat'] },
  sqlite3: { packages: ['sqlite3'], fedora: ['sqlite'], arch: ['sqlite'] },
  ssh: { packages: ['openssh-clients'], apt: ['openssh-client'], arch: ['openssh'] },
  // Its unit is not listed as a service, because the machine's administrator may depend on it.
  sshd: { packages: ['openssh-server'], arch: ['openssh'] },
  'systemd-analyze': { packages: ['systemd'] },
  tcpdump: { packages: ['tcpdump'] },
  unbound: { packages: ['unbound'], service: 'unbound.service' },
  wg: { packages: ['wireguard-tools'] },
  'wireguard-go': { packages: null, apt: ['wireguard-go'] },
  zsh: { packages: ['zsh'] },
};

// Unlike apt, apt-get does not wait for dpkg's lock, which a new machine often holds for its automatic updates.
const aptGet = ['apt-get', '-o', 'DPkg::Lock::Timeout=300'];

/** `unknown` matches each package that the package manager does not know, in the output of a failed installation. */
const managers = {
  apt: {
    refresh: [...aptGet, 'update', '-qq'],
    install: [...aptGet, 'install', '-y', '-qq', '--no-install-recommends'],
    unknown: /Unable to locate package (\S+)|Package '(\S+)' has no installation candidate/g,
  },
  dnf: { install: ['dnf', 'install', '-y'], unknown: /No match for argument: (\S+)/g },
  pacman: { install: ['pacman', '-Sy', '--noconfirm', '--needed'], unknown: /target not found: (\S+)/g },
  zypper: { install: ['zypper', '--non-interactive', 'install'], unknown: /No provider of '(\S+)' found/g },
};

const managerNames = {
  debian12: 'apt',
  debian13: 'apt',
  ubuntu: 'apt',
  fedora: 'dnf',
  arch: 'pacman',
  opensuse: 'zypper',
};

/**
 * Identifies a distribution by the contents of /etc/os-release and /etc/debian_version. A derivative uses the column of
 * its parent. `column` and `manager` are undefined for an unknown distribution.
 */
export function distributionOf(osRelease, debianVersion = '') {
  const field = (name) => new RegExp(`^${name}=["']?(.*?)["']?$`, 'm').exec(osRelease)?.[1] ?? '';
  const ids = `${field('ID')} ${field('ID_LIKE')}`.split(' ');
  // Testing and its derivatives have a name instead of a number.
  const debian = Number.parseInt(debianVersion, 10) <= 12 ? 'debian12' : 'debian13';
  const parents = { ubuntu: 'ubuntu', debian, fedora: 'fedora', rhel: 'fedora', arch: 'arch', suse: 'opensuse' };
  const column = Object.entries(parents).find(([id]) => ids.includes(id))?.[1];
  return { name: field('PRETTY_NAME') || 'this system', column, manager: managers[managerNames[column]] };
}

/** The packages that provide a program; undefined if the distribution has none. */
export function packagesOf(program, { column }) {
  const row = programs[program];
  if (column === undefined) return undefined;
  return row[[column, managerNames[column], 'packages'].find((key) => key in row)] ?? undefined;
}

export function serviceOf(program) {
  return programs[program].service;
}

export const programNames = Object.keys(programs);
