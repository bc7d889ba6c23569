import { readdirSync, readFileSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type Container, restartAnnotationKey } from '@berth/api';
import { behavesAsDocker, dockerAnnotationPrefix } from '@berth/api/stack';
import { withInlineValues } from '@berth/stack';
import { expect, test } from 'vitest';
import { convert, convertFiles } from '../../../test/support/compose/converted.ts';
import { type ProjectFiles, templateOf, type Workload } from '../src/index.ts';
import { outline } from './outline.ts';

const dir = fileURLToPath(new URL('files/', import.meta.url));
const names = readdirSync(dir).filter((name) => /\.(?:yaml|json)$/.test(name));

const files: ProjectFiles = {
  read: (path) => (statSync(dir + path, { throwIfNoEntry: false })?.isFile() ? readFileSync(dir + path) : undefined),
  kindOf: () => undefined,
  list: () => undefined,
};

const variables = { DB_PASSWORD: 'x', GREETING: 'hello', CERTIFICATE: 'pem', FROM_OUTSIDE: 'outside' };

/** An outline of the converted services, by file name. */
const outlines = new Map(
  readFileSync(`${dir}outlines.txt`, 'utf8')
    .split(/^# /m)
    .slice(1)
    .map((part): [string, string] => {
      const [name = '', ...lines] = part.trimEnd().split('\n');
      return [name, lines.join('\n')];
    }),
);

test('there are 40 files that represent typical projects', () => {
  expect(names.length).toBeGreaterThanOrEqual(40);
});

test.each(names)('%s', (name) => {
  const { errors, stack } = convertFiles(files, { files: [name], variables });
  expect(errors).toEqual([]);
  expect(outline(stack)).toBe(outlines.get(name));
});

/** The workloads that `stackOf` of 0.3.0 returned for these files. */
const released = readFileSync(`${dir}workloads-0.3.0.jsonl`, 'utf8')
  .trimEnd()
  .split('\n')
  .map((line): [string, readonly Workload[]] => JSON.parse(line));

/** Its config comes from a variable, and is a Secret now. */
const unchanged = released.filter(([name]) => name !== 'swarm-configs.yaml');

test.each(unchanged)('the pods of %s differ from those of 0.3.0 only in the annotations for Docker', (name, before) => {
  const { services, shared } = convertFiles(files, { files: [name], variables }).stack;
  const inline = (container: Container) => {
    const { env, ...rest } = withInlineValues(container, shared);
    return { ...rest, env: env?.toSorted((one, other) => one.name.localeCompare(other.name)) };
  };
  const parts = (workload: Workload) => {
    const template = templateOf(workload);
    const { annotations = {}, labels } = template.metadata ?? {};
    return [
      labels,
      Object.entries(annotations).filter(([key]) => !key.startsWith(dockerAnnotationPrefix)),
      { ...template.spec, containers: template.spec?.containers.map(inline) },
    ];
  };
  expect(services.filter(({ workload }) => !behavesAsDocker(templateOf(workload).metadata))).toEqual([]);
  const guessed = services.map(({ withoutRoutes, workload }) => withoutRoutes?.(templateOf(workload)) ?? workload);
  expect(guessed.map(parts)).toEqual(before.map(parts));
});

test.each([
  ['x-berth-host: a.test', 'Deployment'],
  ['x-berth-host: a.test, restart: "no"', 'Deployment'],
  ['x-berth-canary: "50%:1m"', 'Deployment'],
  ['labels: [traefik.enable=true], restart: on-failure', 'Deployment'],
  ['deploy: {labels: [traefik.http.services.a.loadbalancer.server.port=80]}', 'Deployment'],
  ['labels: [traefik.enable=false, traefik.http.routers.a.rule=Host(`a.test`)]', 'script'],
  ['labels: [traefik.http.middlewares.a.compress=true], restart: on-failure', 'Job'],
  ['x-berth-host: a.test, deploy: {mode: replicated-job}', 'Job'],
  ['x-berth-host: a.test}, b: {image: a, depends_on: {a: {condition: service_completed_successfully}}', 'Job'],
])('a service with %s is a %s', (keys, form) => {
  const { kind, spec } = convert(`services: {a: {image: a, ${keys}}}`).stack.services[0]?.workload ?? {};
  expect(spec && templateOf({ spec }).metadata?.annotations?.[restartAnnotationKey('a')] ? 'script' : kind).toBe(form);
});
