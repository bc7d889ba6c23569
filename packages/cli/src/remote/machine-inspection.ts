import type { ServiceRole } from '../service/service-files.ts';
import type { SshHost } from './ssh.ts';

export interface RemoteService {
  /** Undefined if the service is not installed. */
  readonly flags: readonly string[] | undefined;
  readonly dataDir: string;
  /** The name under which its data belongs to a cluster; undefined before it has created or joined one. */
  readonly memberName: string | undefined;
  /** That cluster's CA certificates in PEM, or empty. */
  readonly ca: string;
}

export type Firewall = { readonly kind: 'none' | 'ufw' } | { readonly kind: 'firewalld'; readonly zone: string };

export interface RemoteMachine extends Readonly<Record<ServiceRole, RemoteService>> {
  readonly hostName: string;
  /** As in Node.js, such as `x64`. */
  readonly architecture: string;
  /** The path of `berth`; empty if it is not installed, or if its installation was interrupted. */
  readonly program: string;
  readonly hasSystemd: boolean;
  readonly hasApt: boolean;
  /** Its IPv4 addresses, without those of containers. */
  readonly addresses: readonly string[];
  /** The one from which it reaches `towards`, or else the first. */
  readonly address: string | undefined;
  readonly listeningPorts: readonly number[];
  readonly freeBytes: number;
  readonly wallMs: number;
  readonly firewall: Firewall;
  /** Known on a server. */
  readonly podCidr: string | undefined;
}

export interface InspectionOptions {
  readonly prefix: string;
  /** Another machine of the cluster. By default, the default route counts. */
  readonly towards?: string | undefined;
  /** For services that are not installed yet. */
  readonly dataDirs?: Readonly<Partial<Record<ServiceRole, string | undefined>>>;
}

const architectures: Readonly<Record<string, string>> = { x86_64: 'x64', aarch64: 'arm64' };
/** An address for documentation, which only a default route covers. Nothing is sent to it. */
const anywhere = '203.0.113.1';

/** Changes nothing, and sends no private key. */
const inspection = String.raw`set +e -f; exec 2>/dev/null; PATH="$PATH:$1/bin"
say() { key=$1; shift; printf 'berth-%s=%s\n' "$key" "$*"; }
field() { sed -n "s/^ *\"$1\": \"\(.*\)\",*\$/\1/p" "$2" | head -n 1; }
service() {
  dir=$2
  if [ -e "/etc/berth/$1.env" ]; then
    flags=$(sed -n 's/^BERTH_FLAGS=//p' "/etc/berth/$1.env" | tr -d '"'); say "$1-flags" $flags
    dir=$(echo " $flags" | sed -n 's/.* --data-dir[= ]\([^ ]*\).*/\1/p')
  fi
  [ -n "$dir" ] || dir=/var/lib/berth/$1
  say "$1-dir" "$dir"
}
say host "$(uname -n)"
say architecture "$(uname -m)"
systemctl show --property Version >/dev/null && say systemd
command -v apt-get >/dev/null && say apt
dpkg-query --status berth | grep -Eq '^Status:.* (half-|unpacked)' || say program "$(command -v berth)"
say addresses $(ip -4 -o address show scope global | awk '$2 !~ /^(docker|br-)/ { sub("/.*", "", $4); print $4 }')
route=$(ip -4 -o route get "$(getent ahostsv4 "$2" | awk '{ print $1; exit }')")
say source $(echo "$route" | sed -n 's/.* src \([^ ]*\).*/\1/p')
say ports $(ss -Hltn | awk '{ sub(".*:", "", $4); print $4 }')
say free $(df -Pk /usr | awk 'NR == 2 { print $4 }')
if systemctl is-active --quiet firewalld; then
  device=$(echo "$route" | sed -n 's/.* dev \([^ ]*\).*/\1/p')
  zone=$(firewall-cmd --get-zone-of-interface="$device") || zone=$(firewall-cmd --get-default-zone)
  say firewalld "$zone"
fi
command -v ufw >/dev/null && say ufw
service server "$3"
say server-name "$(field name "$dir/server.json")"
say server-ca "$(awk '{ printf "%s\\n", $0 }' "$dir/pki/ca.crt")"
say pods "$(field podCidr "$dir/server.json")"
service agent "$4"
if [ ! -e "$dir/identity/removed.json" ]; then
  say agent-name "$(field nodeName "$dir/identity/identity.json")"
  say agent-ca "$(field caCertificate "$dir/identity/identity.json")"
fi
say time "$(date +%s)"`;

export async function inspectMachine(
  host: SshHost,
  { dataDirs = {}, prefix, towards = anywhere }: InspectionOptions,
): Promise<RemoteMachine> {
  const values = await host.values(inspection, [prefix, towards, dataDirs.server ?? '', dataDirs.agent ?? '']);
  const text = (name: string): string => values.get(name) ?? '';
  const words = (name: string): readonly string[] => text(name).split(' ').filter(Boolean);
  const service = (role: ServiceRole): RemoteService => ({
    flags: values.has(`${role}-flags`) ? words(`${role}-flags`) : undefined,
    dataDir: text(`${role}-dir`),
    memberName: text(`${role}-name`) || undefined,
    ca: text(`${role}-ca`).replaceAll('\\n', '\n'),
  });
  const zone = text('firewalld');
  return {
    hostName: (text('host').split('.')[0] ?? '').toLowerCase(),
    architecture: architectures[text('architecture')] ?? text('architecture'),
    program: text('program'),
    hasSystemd: values.has('systemd'),
    hasApt: values.has('apt'),
    addresses: words('addresses'),
    address: text('source') || words('addresses')[0],
    listeningPorts: words('ports').map(Number),
    freeBytes: Number(text('free')) * 1024,
    wallMs: Number(text('time')) * 1_000,
    firewall: zone === '' ? { kind: values.has('ufw') ? 'ufw' : 'none' } : { kind: 'firewalld', zone },
    podCidr: text('pods') || undefined,
    server: service('server'),
    agent: service('agent'),
  };
}

/** Berth, Docker and the other dependencies need this much. */
const installationBytes = 2 ** 30;
/** Certificates are rejected when clocks differ by five minutes. */
const clockSkewMaxMs = 240_000;

/** What can be checked before Berth is installed. `berth server install` and `berth agent install` check the rest. */
export function machineObstacles(machine: RemoteMachine, ports: readonly number[], nowMs: number): readonly string[] {
  const { address, architecture, freeBytes, hasSystemd, listeningPorts, program, wallMs } = machine;
  const skewMs = Math.abs(wallMs - nowMs);
  return [
    !Object.values(architectures).includes(architecture) &&
      `its architecture is ${architecture}, expected x86_64 or aarch64`,
    !hasSystemd && 'it does not run systemd, which starts the services',
    address === undefined && 'it has no IPv4 address; a private one is enough',
    program === '' &&
      freeBytes < installationBytes &&
      `it has ${Math.floor(freeBytes / 2 ** 20)} MiB free for /usr, expected at least 1 GiB`,
    skewMs > clockSkewMaxMs &&
      `its clock differs from this computer's by ${Math.round(skewMs / 60_000)} minutes; run "timedatectl set-ntp true" where the time is wrong`,
    ...ports.map(
      (port) =>
        listeningPorts.includes(port) &&
        `another program uses port ${port}; "ss -ltnp sport = :${port}" shows which one`,
    ),
  ].filter((each) => each !== false);
}
