import type { ConfigMap, Deployment, Service } from '@berth/api';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

const base = `
services:
  web:
    image: example/web:1
    command: [serve, --quiet]
    environment: {MODE: live, LEVEL: info}
    ports: ["8080:80"]
    volumes: ["/srv/a:/data", "/srv/b:/other"]
    dns: 1.1.1.1
  old: {image: example/old}
`;

function merged(override: string): ReturnType<typeof convert> {
  return convert({ 'compose.yaml': base, 'over.yaml': override }, { files: ['compose.yaml', 'over.yaml'] });
}

const containerOf = (converted: ReturnType<typeof convert>) =>
  converted.find<Deployment>('Deployment', 'web').spec.template.spec?.containers[0];

test('a later file extends maps and lists, and replaces strings and commands', () => {
  const both = merged(`
services:
  web:
    image: example/web:2
    command: serve --loud
    environment: [LEVEL=debug, EXTRA=1]
    ports: ["8443:443"]
    volumes: ["/srv/c:/data:ro"]
    dns: [9.9.9.9]
`);
  const container = containerOf(both);
  expect(container).toMatchObject({ image: 'example/web:2', args: ['serve', '--loud'] });
  expect(container?.env).toEqual([
    { name: 'MODE', value: 'live' },
    { name: 'LEVEL', value: 'debug' },
    { name: 'EXTRA', value: '1' },
  ]);
  const { template } = both.find<Deployment>('Deployment', 'web').spec;
  expect(template.spec?.volumes?.flatMap(({ hostPath }) => hostPath?.path ?? [])).toEqual(['/srv/c', '/srv/b']);
  expect(template.spec?.dnsConfig?.nameservers).toEqual(['1.1.1.1', '9.9.9.9']);
  expect(both.find<Service>('Service', 'web-published').spec.ports?.map(({ port }) => port)).toEqual([8080, 8443]);
});

test('ports with different protocols stay separate, and identical ports are merged', () => {
  const both = merged('services: {web: {ports: ["8080:80/udp", "8080:80"]}}');
  const { ports } = both.find<Service>('Service', 'web-published').spec;
  expect(ports?.map(({ port, protocol }) => `${port}/${protocol}`)).toEqual(['8080/TCP', '8080/UDP']);
});

test('!reset removes a value, and !override replaces it as a whole', () => {
  const both = merged(`
services:
  web:
    command: !reset null
    environment:
      MODE: !reset null
    ports: !override ["9090:80"]
  old: !reset null
`);
  expect(both.errors).toEqual([]);
  expect(containerOf(both)).not.toHaveProperty('args');
  expect(containerOf(both)?.env).toEqual([{ name: 'LEVEL', value: 'info' }]);
  expect(both.find<Service>('Service', 'web-published').spec.ports?.map(({ port }) => port)).toEqual([9090]);
  expect(both.stack.services.map(({ name }) => name)).toEqual(['web']);
});

test('a service may have the name of a Compose key', () => {
  const both = convert(
    {
      'a.yaml': 'services: {command: {image: a, environment: {A: 1}}}',
      'b.yaml': 'services: {command: {environment: {B: 2}}}',
    },
    { files: ['a.yaml', 'b.yaml'] },
  );
  expect(both.errors).toEqual([]);
  expect(both.find<Deployment>('Deployment', 'command').spec.template.spec?.containers[0]?.env).toHaveLength(2);
});

test("a map's own key overrides a merged one, regardless of order", () => {
  const { find } = convert(`
x-all: &all {LEVEL: info, TZ: UTC}
services:
  web: {image: a, environment: {LEVEL: debug, <<: *all}}
`);
  const env = find<Deployment>('Deployment', 'web').spec.template.spec?.containers[0]?.env;
  expect(Object.fromEntries((env ?? []).map(({ name, value }) => [name, value]))).toEqual({
    LEVEL: 'debug',
    TZ: 'UTC',
  });
});

test('values are kept as written', () => {
  const { find } = convert(
    'services: {web: {image: a, environment: {A: 022, B: 1.10, C: yes, D: 0x1F, E: 12:30:45, F: 1e3}}}',
  );
  const env = find<Deployment>('Deployment', 'web').spec.template.spec?.containers[0]?.env;
  expect(env?.map(({ value }) => value)).toEqual(['022', '1.10', 'yes', '0x1F', '12:30:45', '1e3']);
});

test('variables come from the environment, then from the .env next to the first file', () => {
  const files = {
    'app/compose.yaml': 'services: {web: {image: "a:${TAG}-${LEVEL}"}}',
    'app/.env': 'TAG=1\nLEVEL=info',
    'other.env': 'TAG=2',
  };
  const image = (options: Parameters<typeof convert>[1]) =>
    convert(files, { files: ['app/compose.yaml'], ...options }).find<Deployment>('Deployment', 'web').spec.template.spec
      ?.containers[0]?.image;
  expect(image({})).toBe('a:1-info');
  expect(image({ variables: { LEVEL: 'debug' } })).toBe('a:1-debug');
  expect(image({ envFiles: ['app/.env', 'other.env'] })).toBe('a:2-info');
});

test('relative paths are resolved against the file that contains them', () => {
  const files = {
    'compose.yaml':
      'services: {web: {extends: {file: base/web.yaml, service: web}, configs: [c]}}\nconfigs: {c: {file: ./own.txt}}',
    'base/web.yaml': 'services: {web: {image: a, volumes: ["./data:/data"], env_file: web.env}}',
    'base/web.env': 'FROM=base',
    'own.txt': 'own',
  };
  const { find, errors } = convert(files);
  expect(errors).toEqual([]);
  const { spec } = find<Deployment>('Deployment', 'web').spec.template;
  expect(spec?.volumes?.[0]?.hostPath?.path).toBe('/srv/shop/base/data');
  expect(find<ConfigMap>('Secret', 'web.variables').data).toEqual({ FROM: btoa('base') });
  expect(find<ConfigMap>('ConfigMap', 'c').data).toEqual({ c: 'own' });
});
