// Compose projects with long lists and unusual names, which Docker Compose accepts.
import type { Dice } from '@berth/testing';

type Keys = Readonly<Record<string, unknown>>;
/** The keys of one service, and what they need at the top level of the file. */
type Part = (count: number) => readonly [service: Keys, top?: Keys];

const list = <T>(count: number, itemAt: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => itemAt(at));
const named = (count: number, prefix: string, value: unknown): Keys =>
  Object.fromEntries(list(count, (at) => [`${prefix}${at}`, value]));
const range = (first: number, count: number): string => `${first}-${first + count - 1}`;

/** Berth deploys each of these with up to 300 items. */
export const growingParts: Readonly<Record<string, Part>> = {
  'unset variables': (count) => [{ environment: list(count, (at) => `OPTION_${at}`) }],
  variables: (count) => [{ environment: named(count, 'a.b-', '$$(x) <&>') }],
  volumes: (count) => [{ volumes: list(count, (at) => `v${at}:/v/${at}`) }, { volumes: named(count, 'v', {}) }],
  'read-only volumes': (count) => [
    { volumes: list(count, (at) => `v${at}:/v/${at}:ro`) },
    { volumes: named(count, 'v', {}) },
  ],
  'anonymous volumes': (count) => [{ volumes: list(count, (at) => `/data/${at}`) }],
  // Backups include the writable ones, and have a limit of 100 for each service.
  'bind mounts': (count) => [{ volumes: list(count, (at) => `/mnt/${at}:/ü/${at}${at < 100 ? '' : ':ro'}`) }],
  tmpfs: (count) => [{ tmpfs: list(count, (at) => `/tmp/${at}`) }],
  'tmpfs options': (count) => [{ tmpfs: `/run:${list(count, (at) => `size=${at + 1}m`)}` }],
  devices: (count) => [{ devices: list(count, (at) => `/dev/tty${at}`) }],
  groups: (count) => [{ group_add: list(count, (at) => `group${at}`) }],
  secrets: (count) => [
    { secrets: list(count, (at) => `s${at}`) },
    { secrets: named(count, 's', { environment: 'PATH' }) },
  ],
  configs: (count) => [{ configs: list(count, (at) => `c${at}`) }, { configs: named(count, 'c', { content: 'x' }) }],
  aliases: (count) => [{ networks: { default: { aliases: list(count, (at) => `Site${at}.example.com`) } } }],
  'extra hosts': (count) => [{ extra_hosts: list(count, (at) => `${['h', 'My_Host', 'A.'][at % 3]}${at}=10.0.0.1`) }],
  'names of the host': (count) => [{ extra_hosts: list(count, (at) => `${at % 9 ? 'h' : '*.'}${at}.:host-gateway`) }],
  labels: (count) => [{ labels: { ...named(count, 'com.example.', ''), 'a..b/c': '', 'caddy.@match': '' } }],
  'published ports': (count) => [{ ports: [`${range(10_000, count)}:${range(10_000, count)}`] }],
  'unnumbered ports': (count) => [{ ports: [range(10_000, count)] }],
  'unnumbered ports on loopback': (count) => [{ ports: [`127.0.0.1::${range(10_000, count)}`] }],
  'exposed ports': (count) => [{ expose: list(count, (at) => `${at + 1}/udp`) }],
  arguments: (count) => [{ command: list(count, String) }],
};

/** Some of these are beyond a limit, or contradict the other keys of their service. */
const oddParts: readonly Part[] = [
  (count) => [{ environment: { LARGE: 'x'.repeat(count * 1_000) } }],
  (count) => [{ labels: { large: '"'.repeat(count * 500) } }],
  (count) => [{ dns_search: list(count, (at) => `D${at}.example`), dns: [''] }],
  (count) => [{ expose: list(Math.ceil(count / 50), (at) => range(1_000 * (at + 1), 1_000)) }],
  (count) => [{ hostname: 'H'.repeat(count), container_name: `c_${'c'.repeat(count)}` }],
  (count) => [{ deploy: { placement: { constraints: list(count, (at) => `node.labels.a != ${at}`) } } }],
  (count) => [{ ulimits: { nofile: 100 - count } }],
  () => [{ labels: { 'berth.dev/pin-image-digests': 'yes' } }],
  () => [{ privileged: true, security_opt: ['no-new-privileges'] }],
  () => [{ network_mode: 'host', ports: ['127.0.0.1:80:8080'] }],
  () => [{ image: ' web' }],
  () => [{ restart: 'no' }],
  () => [{ deploy: { mode: 'global' } }],
];

export function projectOf(parts: readonly ReturnType<Part>[], name = 'web'): Keys {
  const service = Object.assign({ image: 'web:1', restart: 'always' }, ...parts.map(([keys]) => keys));
  return Object.assign({ services: { [name]: service } }, ...parts.map(([, top]) => top));
}

export function generatedProject(roll: Dice): Keys {
  const pick = <T>(items: readonly T[]): T => items[roll(items.length)] as T;
  const all = [...Object.values(growingParts), ...oddParts];
  const parts = list(1 + roll(4), () => pick(all)(pick([1, 2, 33, 64, 101, 300])));
  return projectOf(parts, pick(['web', '1st', 'My_App.v2', 'n'.repeat(53), 'n'.repeat(70)]));
}
