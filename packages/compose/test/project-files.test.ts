import type { Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import { type ConversionOptions, convert } from '../../../test/support/compose/converted.ts';

// The expected results are those of `docker compose config`.

/** Every file that is named adds a variable of its own name. */
function filesUsed(
  names: readonly string[],
  more: Readonly<Record<string, string>> = {},
  options: ConversionOptions = {},
) {
  const texts = names.map((name) => [
    name,
    `services: {web: {image: "a:1\${TAG:-}", environment: {"${name.replaceAll('/', '-')}": 1}}}`,
  ]);
  const { find, warnings } = convert({ ...Object.fromEntries(texts), ...more }, { files: [], ...options });
  const [container] = find<Deployment>('Deployment', 'web').spec.template.spec?.containers ?? [];
  return { used: container?.env?.map(({ name }) => name), image: container?.image, warnings };
}

test.each([
  [['compose.yaml', 'compose.override.yml']],
  [['compose.yml', 'docker-compose.override.yaml']],
  [['docker-compose.yml', 'compose.override.yaml']],
])('any override file goes with any main file: %j', (names) => {
  expect(filesUsed(names)).toMatchObject({ used: names, warnings: [] });
});

test('of several candidates the one that Compose prefers is used, and a warning says so', () => {
  const { used, warnings } = filesUsed(['docker-compose.yaml', 'docker-compose.yml']);
  expect(used).toEqual(['docker-compose.yml']);
  expect(warnings).toEqual(['docker-compose.yml: this file is used, and docker-compose.yaml is ignored']);
});

test('the file may be in a parent directory, whose .env comes after that of the working directory', () => {
  const more = { '../.env': 'TAG=${A}${B}\nA=-parent', '.env': 'A=-here\nB=-too' };
  expect(filesUsed(['../compose.yaml'], more).image).toBe('a:1-here-too');
});

test.each<[Readonly<Record<string, string>>, ConversionOptions]>([
  [{ '.env': 'COMPOSE_FILE=compose.yaml:production.yaml' }, {}],
  [{ '.env': 'COMPOSE_PATH_SEPARATOR=;\nCOMPOSE_FILE=compose.yaml;production.yaml' }, {}],
  [{}, { variables: { COMPOSE_FILE: 'compose.yaml:production.yaml' } }],
  [{ other: 'COMPOSE_FILE=compose.yaml:production.yaml' }, { envFiles: ['other'] }],
  [{ other: 'COMPOSE_FILE=compose.yaml:production.yaml' }, { variables: { COMPOSE_ENV_FILES: 'other' } }],
])('COMPOSE_FILE names the files: %j %j', (more, options) => {
  const { used } = filesUsed(['compose.yaml', 'compose.override.yaml', 'production.yaml'], more, options);
  expect(used).toEqual(['compose.yaml', 'production.yaml']);
});

test('-c wins over COMPOSE_FILE, and COMPOSE_DISABLE_ENV_FILE over .env', () => {
  const more = { '.env': 'COMPOSE_FILE=other.yaml\nTAG=-env' };
  expect(filesUsed(['compose.yaml', 'other.yaml'], more, { files: ['compose.yaml'] }).used).toEqual(['compose.yaml']);
  expect(filesUsed(['compose.yaml'], more, { variables: { COMPOSE_DISABLE_ENV_FILE: '1' } }).image).toBe('a:1');
});

test('--profile replaces COMPOSE_PROFILES, in which spaces are ignored', () => {
  const file = 'services: {p: {image: a, profiles: [p]}, q: {image: a, profiles: [q]}, r: {image: a, profiles: [r]}}';
  const names = (profiles: readonly string[]) =>
    convert(file, { profiles, variables: { COMPOSE_PROFILES: 'p, q' } }).stack.services.map(({ name }) => name);
  expect([names([]), names(['r'])]).toEqual([['p', 'q'], ['r']]);
  expect(convert(file).errors[0]).toContain('select a profile with --profile: p, q, r');
});

test('the profile with the empty name is active unless another one is chosen', () => {
  const file = 'services: {p: {image: a, profiles: ["", p]}, q: {image: a, profiles: [q]}}';
  const names = (profiles: readonly string[]) => convert(file, { profiles }).stack.services.map(({ name }) => name);
  expect([names([]), names(['q'])]).toEqual([['p'], ['q']]);
});

test('a file and its override may change and extend what is included', () => {
  const { find, errors } = convert(
    {
      'compose.yaml': 'include: [db/compose.yaml]\nservices: {db: {environment: {B: 2}}, copy: {extends: db}}',
      'db/compose.yaml': 'services: {db: {image: a, environment: {A: 1}}}',
      'over.yaml': 'services: {db: {image: b}}',
    },
    { files: ['compose.yaml', 'over.yaml'] },
  );
  expect(errors).toEqual([]);
  expect(find<Deployment>('Deployment', 'db').spec.template.spec?.containers).toMatchObject([
    { image: 'b', env: [{ name: 'A' }, { name: 'B' }] },
  ]);
  expect(find<Deployment>('Deployment', 'copy').spec.template.spec?.containers[0]?.env).toHaveLength(2);
});

test('~ is the home directory in every path of this machine', () => {
  const { errors, stack } = convert(
    {
      'compose.yaml': `
include: [~/more.yaml]
services: {web: {extends: {file: ~/more.yaml, service: base}, build: ~/src, env_file: ~/env, label_file: ~/env, secrets: [key]}}
secrets: {key: {file: ~/env}}`,
      '/people/ann/more.yaml': 'services: {base: {image: a}}',
      '/people/ann/env': 'A=1',
    },
    { variables: { HOME: '/people/ann' } },
  );
  expect([errors, stack.builds[0]?.context]).toEqual([[], '/people/ann/src']);
});

test.each([
  ['services:\n  web:\n\timage: a', '3:1'],
  ['services:\n  web:\n    image: a\n\tports: []', '4:1'],
  ['services:\n  web:\n    image: a\n    ports:\n\t- 80', '5:1'],
  ['services:\n  web:\n    image: a\n    \tports: []', '4:5'],
])('a tab as indentation is the only thing reported: %j', (text, place) => {
  expect(convert(text).errors).toEqual([`compose.yaml:${place}: tabs cannot be used for indentation; use spaces`]);
});

test('a syntax error in one file causes no follow-up errors in the other files', () => {
  const files = { 'a.yaml': 'services: {web: {image: "a}}', 'b.yaml': 'services: {web: {tty: true}}' };
  expect(convert(files, { files: ['a.yaml', 'b.yaml'] }).errors).toEqual([expect.stringMatching(/^a\.yaml:/)]);
});

test('an override adds addresses to a host, and replaces a device or a mount by its target', () => {
  const { spec } = convert(
    {
      'a.yaml':
        'services: {web: {image: a, extra_hosts: ["h:192.0.2.1", "h=192.0.2.2"], devices: ["/dev/a:/dev/x"], volumes: ["/a:/m/:ro"]}}',
      'b.yaml':
        'services: {web: {extra_hosts: {h: ["192.0.2.3,192.0.2.1"]}, devices: ["/dev/b:/dev/x"], volumes: ["/b:/m:ro"]}}',
    },
    { files: ['a.yaml', 'b.yaml'] },
  ).find<Deployment>('Deployment', 'web').spec.template;
  expect(spec?.hostAliases).toEqual([1, 2, 3].map((last) => ({ ip: `192.0.2.${last}`, hostnames: ['h'] })));
  expect(spec?.volumes?.map(({ hostPath }) => hostPath?.path)).toEqual(['/b', '/dev/b']);
});
