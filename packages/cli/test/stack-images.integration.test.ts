// Virtual time. This is an integration test because the commands start a stand-in for Docker.

import { execFileSync } from 'node:child_process';
import { chmod, writeFile } from 'node:fs/promises';
import { delimiter, dirname } from 'node:path';
import { isNamespaceImage, type Secret } from '@berth/api';
import { templateOf } from '@berth/compose';
import { liveServices } from '@berth/stack';
import { Command } from 'commander';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type CommandContext, VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { digest, type ImageForm, imageForms, otherDigest } from '../../../test/support/image-forms.ts';
import type { ApiRequest } from '../src/client/api-client.ts';
import { withBuildFlags } from '../src/commands/build-flags.ts';
import { type DeployOptions, deploy } from '../src/stack/deploy.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { ClientWithImages } from './client-with-images.ts';
import { StandInDocker } from './stand-in-docker.ts';

/** Its node also accepts images. Its pods are running. */
class LoadingClient extends ClientWithImages {
  override async text(wanted: ApiRequest): Promise<string> {
    if (wanted.path.endsWith('/nodeimages/n1')) return '{"items": []}';
    await wanted.stream?.toArray();
    if (wanted.path.endsWith('/n1/load')) return String(this.nodes['n1']?.present?.add(String(wanted.query?.['name'])));
    return (await super.text(wanted)).replaceAll('"phase":"Pending"', '"phase":"Running"');
  }
}

const stack = 'shop';
let cluster: VirtualCluster;
let user: CommandContext;
let client: LoadingClient;
let docker: StandInDocker;
beforeEach(async () => {
  cluster = await VirtualCluster.open();
  user = cluster.contextOf();
  client = new LoadingClient(user.client);
  client.nodes = { n1: { state: 'ready', present: new Set() } };
  docker = new StandInDocker();
  vi.stubEnv('DOCKER_CONFIG', '/nonexistent');
});
afterEach(() => {
  vi.unstubAllEnvs();
  return cluster[Symbol.asyncDispose]();
});

const context = () => ({ ...user, client, stack, namespace: stack });
const app = (keys = '', more = '') =>
  `services:\n  web: {restart: always, image: "app:1", build: "${docker.context}", ${keys}}\n${more}`;

async function read(text: string) {
  const flags = { composeFile: [await cluster.file('compose.yaml', text)] };
  return (await readStack(stack, flags, user.terminal, { hasLocalNodes: false })) ?? expect.unreachable();
}

/** Returns all output. */
async function deployed(text: string, options: Partial<DeployOptions> = {}): Promise<string> {
  user.terminal.take();
  const flags = { dryRun: false, push: false, wait: false, timeoutSeconds: 60, ...options };
  expect(await deploy(context(), await read(text), flags)).toBe(0);
  const { err, out } = user.terminal.take();
  return [...out, ...err].join('\n');
}

async function templates() {
  return [...(await liveServices(context())).values()].map(({ workload }) => templateOf(workload));
}

/** The images of the services, with one digit for an image ID. */
async function images(): Promise<string> {
  const names = (await templates()).map(({ spec }) => spec?.containers[0]?.image);
  return names
    .join(' ')
    .replaceAll(`berth.local/${stack}/`, '')
    .replaceAll(/(.)\1{11}/g, '$1');
}

test('a failed build ends the export of an earlier image', async () => {
  const isExporting = docker.stallExports();
  const worker = `  worker: {restart: always, build: {context: "${docker.context}", target: fails-during-export}}\n`;
  await expect(deployed(app('', worker))).rejects.toThrow('cannot be built');
  await expect.poll(isExporting, { timeout: 10_000 }).toBe(false);
});

test('a deploy builds the services of other profiles, and continues without one that cannot be built', async () => {
  const task = (name: string, context: string) =>
    `  ${name}: {image: ${name}, build: "${context}", profiles: [tools]}\n`;
  client.unpublished.add('broken');
  const output = await deployed(app('', task('manage', docker.context) + task('broken', '/nonexistent')));
  expect(output).toMatch(/leaves out broken, .*\/nonexistent is missing/);
  const all = await liveServices(context(), [], { includesIdle: true });
  expect([...all.values()].map(({ workload }) => templateOf(workload).spec?.containers[0]?.image).sort()).toEqual(
    ['app', 'manage'].map((name) => `berth.local/${stack}/${name}:cccccccccccc`),
  );
});

describe('a service with image and build', () => {
  test.each([
    ['missing', 'registry', 'app:1'],
    ['if_not_present', 'node', 'app:1'],
    ['missing', 'machine', 'app:sent-a'],
    ['missing', 'nowhere', 'app:c'],
    ['always', 'registry', 'app:1'],
    ['always', 'node', 'app:1'],
    ['daily', 'machine', 'app:sent-a'],
    ['always', 'nowhere', 'app:c'],
    ['never', 'registry', 'app:c'],
    ['never', 'machine', 'app:sent-a'],
    ['build', 'machine', 'app:c'],
  ])('with the policy %s and the image in: %s runs %s, and diff agrees', async (policy, place, expected) => {
    if (place !== 'registry') client.unpublished.add('app:1');
    if (place === 'node') client.nodes['n1']?.present?.add('app:1');
    if (place === 'machine') docker.tag('app:1', 'a');
    await deployed(app(`pull_policy: ${policy}`));
    expect([await images(), docker.builds.length]).toEqual([expected, Number(expected === 'app:c')]);
    expect(await showChanges(context(), await read(app(`pull_policy: ${policy}`)))).toBe(0);
  });

  test('keeps its built image on any machine until --build, or until the user builds another', async () => {
    await deployed(app());
    docker = new StandInDocker();
    docker.code('d');
    const file = app('pull_policy: missing');
    expect(await deployed(file)).toContain('pass --build');
    expect(await images()).toBe('app:c');
    await deployed(file, { build: true });
    expect(await images()).toBe('app:d');
    docker.tag('app:1', 'e');
    expect(await showChanges(context(), await read(file))).toBe(1);
    await deployed(file);
    expect(await images()).toBe('app:sent-e');
  });

  test.each([
    ['an own build in the containerd store', 'app@ID', 'app:sent-e'],
    ['a pulled image with a new name', `base@${digest}`, 'app:sent-e'],
    ['a pulled image', `app@${digest}`, 'app:1'],
  ])('without a build, %s (%s) replaces the deployed image as %s', async (_, listed, expected) => {
    await deployed(app());
    docker.tag('app:1', 'e');
    docker.digest(listed);
    await deployed(app('pull_policy: missing'));
    expect(await images()).toBe(expected);
  });

  test("is built without a policy, with a warning, and the user's tag stays", async () => {
    docker.tag('app:1', 'a');
    expect(await deployed(app())).toMatch(/a build replaces the image app:1.*pull_policy: missing/);
    expect([await images(), docker.digitOf('app:1')]).toEqual(['app:c', 'a']);
    await deployed(app(), { build: false });
    expect(await images()).toBe('app:c');
    await deployed(app('pull_policy: missing'));
    expect(await images()).toBe('app:sent-a');
  });

  test('replaces its own earlier build silently', async () => {
    await deployed(app());
    docker.code('d');
    expect(await deployed(app())).not.toContain('replaces');
    expect([await images(), docker.digitOf('app:1')]).toEqual(['app:d', 'd']);
  });

  test('uses the image if the context is missing, and names that if there is no image either', async () => {
    const file = app().replace(docker.context, '/nonexistent');
    client.unpublished.add('app:1');
    await expect(deployed(file)).rejects.toThrow('cannot be built because /nonexistent is missing');
    client.unpublished.clear();
    await deployed(file);
    expect(await images()).toBe('app:1');
  });
});

test('--no-build keeps a deployed image, and refuses a service without one', async () => {
  const file = (...names: string[]) =>
    `services: {${names.map((name) => `${name}: {restart: always, build: "${docker.context}"}`)}}`;
  await deployed(file('web'));
  docker.code('d');
  await deployed(file('web'), { build: false });
  for (const dryRun of [true, false])
    await expect(deployed(file('web', 'new'), { build: false, dryRun })).rejects.toThrow(
      /nothing was changed.*services\.new\.build.*--no-build/s,
    );
  expect(await images()).toBe(`${stack}-web:c`);
});

test('--no-cache and --build-arg reach the builder, and no value is printed', async () => {
  vi.stubEnv('SET', 'x');
  expect(await deployed(app(), { cache: false, buildArg: ['KEY=hidden', 'SET', 'UNSET_'] })).not.toContain('hidden');
  expect(docker.builds).toEqual([expect.stringContaining('--build-arg=KEY=hidden --build-arg=SET --no-cache')]);
  await expect(deployed(app(), { buildArg: ['=hidden'] })).rejects.toThrow(/^--build-arg: expected(?!.*hidden)/);
});

test.each(['--build', '--no-cache', '--build-arg=A', '--push'])('--no-build conflicts with %s', (flag) => {
  const command = new Command()
    .option('--push')
    .exitOverride()
    .configureOutput({ writeErr() {} });
  withBuildFlags(command).action(() => undefined);
  expect(() => command.parse([flag, '--no-build'], { from: 'user' })).toThrow("'--no-build' cannot be used with");
});

test.each([true, false])(
  'the result of the build runs, and no earlier image (classic builder: %s)',
  async (isClassic) => {
    docker = new StandInDocker({ isClassic });
    docker.tag('app:1', 'a');
    await deployed(app('pull_policy: build'));
    expect([await images(), docker.digitOf('app:1')]).toEqual(['app:c', 'c']);
  },
);

test("a build gets the new image of its base, whose name then returns to the user's image", async () => {
  docker.tag('base:1', 'a');
  await deployed(
    `services: {base: {image: "base:1", build: "${docker.context}"}, web: {build: {context: "${docker.context}", target: b}}}`,
  );
  expect([docker.builds[1]?.slice(-1), docker.digitOf('base:1')]).toEqual(['c', 'a']);
});

test('every spelling of a built image gets that image, also when only its service is deployed', async () => {
  const file = app(
    '',
    '  worker: {restart: always, image: "docker.io/library/app:1"}\n  x: {restart: always, image: "library/app:1"}',
  );
  await deployed(file);
  expect(await images()).toBe('app:c app:c app:c');
  docker.code('d');
  await deployed(file, { services: ['worker'] });
  expect(await images()).toBe('app:c app:d app:c');
});

test("a default name is Compose's, and the name on the nodes is that of 0.4.0", async () => {
  await deployed(`services: {my_web: {build: "${docker.context}"}, worker: {image: ${stack}-my_web}}`);
  expect([await images(), docker.digitOf(`${stack}-my_web`)]).toEqual([`${stack}-my-web:c ${stack}-my-web:c`, 'c']);
});

test('a schedule records the digest that the deploy found, and the next deploy notices a moved tag', async () => {
  const file = 'services: {job: {image: job, pull_policy: always, x-berth-schedule: "0 0 * * *"}}';
  for (const digit of ['1', '1', '2']) {
    const digest = `sha256:${digit.repeat(64)}`;
    client.images.set('job', { id: digit, digests: [digest], volumes: [] });
    await deployed(file);
    expect((await templates())[0]?.metadata?.annotations?.['berth.dev/image-id']).toBe(`job@${digest}`);
  }
});

test('a template without a digest stays as it is while its image is unchanged', async () => {
  const file = 'services: {web: {image: web, pull_policy: always}}';
  await deployed(file);
  const before = await templates();
  client.images.set('web', { id: 'web', digests: [`sha256:${'1'.repeat(64)}`], volumes: [] });
  await deployed(file);
  expect(await templates()).toEqual(before);
});

describe('every form of an image reference', () => {
  const file = (keys: (form: ImageForm) => object = () => ({})) => {
    const services = imageForms.map((form, at) => [`s${at + 10}`, { image: form.image, ...keys(form) }]);
    return JSON.stringify({ services: Object.fromEntries(services) });
  };
  const specs = async () => (await templates()).map(({ spec }) => spec?.containers[0]?.image);
  const found = (own: string) => {
    for (const { image } of imageForms) client.images.set(image, { id: own, digests: [own], volumes: [] });
  };

  test.each([{ restart: 'always' }, { 'x-berth-schedule': '0 0 * * *' }])(
    'with %j is deployed as written, and only a tag follows its registry',
    async (keys) => {
      const records = async () => (await templates()).map((each) => each.metadata?.annotations?.['berth.dev/image-id']);
      for (const own of [digest, otherDigest]) {
        found(own);
        await deployed(file(() => ({ ...keys, pull_policy: 'always' })));
        expect(await specs()).toEqual(imageForms.map(({ image }) => image));
        expect(await records()).toEqual(imageForms.map((form) => (form.digest ? undefined : `${form.image}@${own}`)));
      }
    },
  );

  test.each(imageForms)('$image with `build` is built unless it has a digest', async (form) => {
    const text = app().replace('app:1', form.image);
    expect(await deployed(text)).toMatch(form.digest ? /^(?!.*building)/s : /building/);
    const [image = ''] = await specs();
    expect(form.digest ? image === form.image : isNamespaceImage(stack, image)).toBe(true);
    await deployed(text, { build: false });
    expect(await specs()).toEqual([image]);
  });

  test('that cannot be pulled gets the advice to load it only without a digest', async () => {
    for (const { image } of imageForms) client.unpublished.add(image);
    const lines = (await deployed(file()).catch(String)).split('\n').filter((line) => line.includes('be pulled'));
    expect(lines.map((line) => line.includes('image load'))).toEqual(imageForms.map((form) => !form.digest));
  });
});

describe('the registry login', () => {
  const hub = 'https://index.docker.io/v1/';
  const file = 'services: {web: {image: team/web, restart: always}, db: {image: team/db, restart: always}}';
  const path = () => `/api/v1/namespaces/${stack}/secrets/${stack}-registry-auth`;
  const stored = async () =>
    JSON.parse(atob((await client.json<Secret>({ path: path() })).data?.['.dockerconfigjson'] ?? ''));

  async function logIn(config: object): Promise<void> {
    client.closed = /^team\//;
    const helper = await cluster.file(
      'docker-credential-test',
      `#!/bin/sh\nserver=$(cat)\ncase $server in ${hub}*) echo "{\\"Username\\": \\"ann\\", \\"Secret\\": \\"$server\\"}" ;; *) echo credentials not found in native keychain; exit 1 ;; esac\n`,
    );
    await chmod(helper, 0o755);
    await cluster.file('config.json', JSON.stringify(config));
    vi.stubEnv('DOCKER_CONFIG', dirname(helper));
    vi.stubEnv('PATH', `${dirname(helper)}${delimiter}${process.env['PATH']}`);
  }

  const entry = { auth: btoa(`ann:${hub}`) };
  test.each([
    { credsStore: 'test' },
    { credsStore: 'test', auths: { [hub]: {}, [`${hub}access-token`]: {}, [`${hub}refresh-token`]: {} } },
    { credsStore: 'absent', credHelpers: { [hub]: 'test', 'other.example': 'test' } },
    { auths: { [hub]: entry, [`${hub}refresh-token`]: { auth: btoa('ann:token') } } },
  ])('is the one that Docker would send with %j', async (config) => {
    await logIn(config);
    expect(await deployed(file.replace('team/db', 'other.example/db'))).not.toContain('docker-credential');
    expect(await stored()).toEqual({ auths: { [hub]: entry } });
  });

  test('replaces no running pod when it is found later', async () => {
    await deployed(file);
    const arePresent = async () => [...(await liveServices(context())).values()].every(({ pods }) => pods.length > 0);
    await cluster.eventually(async () => expect(await arePresent()).toBe(true));
    const before = await templates();
    await logIn({ credsStore: 'test' });
    await deployed(file);
    expect(await templates()).toEqual(before);
  });

  test.each<Partial<DeployOptions>>([{}, { registryAuth: false }, { registryAuth: false, services: ['web'] }])(
    'loses a stored account token without a restart, with %j',
    async (options) => {
      await logIn({ credsStore: 'test' });
      await deployed(file);
      const text = JSON.stringify({ auths: { [`${hub}refresh-token`]: { auth: btoa('ann:token') } } });
      const data = { '.dockerconfigjson': btoa(text) };
      const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ data }) };
      const body = { metadata: { annotations }, data };
      await client.json({ method: 'PATCH', path: path(), contentType: 'application/merge-patch+json', body });
      const before = await templates();
      await logIn({});
      expect(await deployed(file, options)).toContain('`docker logout`');
      expect(await client.text({ path: `/api/v1/namespaces/${stack}/secrets` })).not.toContain(btoa(text));
      expect([await stored(), await templates()]).toEqual([{ auths: {} }, before]);
      expect(await deployed(file, options)).not.toContain('docker logout');
    },
  );
});

test('an image is sent while the next one is built', async () => {
  const held = `${docker.context}/held`;
  execFileSync('mkfifo', [held]);
  const present = client.nodes['n1']?.present ?? expect.unreachable();
  const deploying = deployed(
    app('', `  worker: {restart: always, build: {context: "${docker.context}", target: held}}`),
  );
  await expect.poll(() => [...present], { timeout: 30_000 }).toEqual([expect.stringContaining('/app:')]);
  await writeFile(held, '\n');
  expect(await deploying).toMatch(/building shop-worker\n.*app:c+ to n1.*\n.*worker:c+ to n1/);
});
