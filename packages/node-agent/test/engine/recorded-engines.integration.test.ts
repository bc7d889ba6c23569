import { join } from 'node:path';
import { Readable } from 'node:stream';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { type RecordedEngine, recordedEngine } from '../../../../test/support/node-agent/recorded-engine.ts';
import { removeOwnImages } from '../../src/cleanup.ts';
import { DockerEngine } from '../../src/engine/docker-engine.ts';
import { registryNames } from '../../src/engine/image-digest.ts';
import { PulledImages } from '../../src/engine/pulled-images.ts';
import { silentLog } from '../../src/logging/log.ts';

const inspection = '/images/recorded:1/json';
const clientOf = ({ socketPath }: RecordedEngine) => new DockerEngine({ socketPath, world: realWorld });

test.each([
  ['docker-20.10', { unenforced: [], hasCdi: false, hasSystemContainerdStore: false, reusesLayers: true }],
  [
    'docker-26.1-containerd',
    { unenforced: [], hasCdi: true, cdiDevices: undefined, hasSystemContainerdStore: true, reusesLayers: false },
  ],
  ['docker-26.1-no-controllers', { unenforced: ['cpu-requests', 'cpu-limits', 'memory-limits', 'process-limits'] }],
] as const)('the facts of %s', async (name, facts) => {
  await using docker = await recordedEngine(name);
  expect(await clientOf(docker).info()).toMatchObject(facts);
});

// These fields and the message below follow Docker's source code, because the recorded engines are older.
test('from API 1.50 on, an engine has only the CDI devices that it lists', async () => {
  await using docker = await recordedEngine('docker-26.1-containerd');
  docker.responses['/version'] = { ApiVersion: '1.51', MinAPIVersion: '1.24' };
  expect((await clientOf(docker).info()).cdiDevices).toEqual([]);
  Object.assign(docker.responses['/info'] ?? {}, { DiscoveredDevices: [{ Source: 'cdi', ID: 'amd.com/gpu=0' }] });
  expect((await clientOf(docker).info()).cdiDevices).toEqual(['amd.com/gpu=0']);
});

test.each([
  ['docker-20.10', undefined],
  ['docker-26.1-containerd', undefined],
  ['docker-26.1-containerd', { stream: 'Error unpacking image broken:1: archive/tar: invalid tar header\n' }],
] as const)('a load that %s cannot unpack is an error (%j)', async (name, line) => {
  await using docker = await recordedEngine(name);
  if (line !== undefined) docker.responses['/images/load'] = line;
  await expect(clientOf(docker).loadImages(Readable.from(['archive']))).rejects.toThrow('invalid tar header');
});

test.each(['berth.dev/hello:1', 'berth.local/team/web:1', 'berth.invalid/berth:local'])(
  '%s is never pulled',
  async (name) => {
    await using docker = await recordedEngine('docker-20.10');
    docker.responses['/images/create'] = { status: `Downloaded newer image for ${name}` };
    await expect(clientOf(docker).pullImage(name, undefined)).rejects.toThrow('is never pulled');
  },
);

test('an image has the same content ID in both image stores, and another one after a change', async () => {
  await using older = await recordedEngine('docker-20.10');
  await using newer = await recordedEngine('docker-26.1-containerd');
  const inspect = (docker: RecordedEngine) => clientOf(docker).inspectImage('recorded:1');
  const [one, other] = [await inspect(older), await inspect(newer)];
  expect(other?.id).not.toBe(one?.id);
  expect(other?.contentId).toBe(one?.contentId);
  const recorded = newer.responses[inspection] as { readonly Config: Readonly<Record<string, unknown>> };
  const contentWith = async (change: object) => {
    newer.responses[inspection] = { ...recorded, ...change };
    return (await inspect(newer))?.contentId;
  };
  const withoutEmpty = Object.entries(recorded.Config).filter(([, value]) => Boolean(value));
  expect(await contentWith({ Config: Object.fromEntries(withoutEmpty) })).toBe(one?.contentId);
  const changes = [{ Config: { ...recorded.Config, Env: ['A=2'] } }, { RootFS: {} }, { Architecture: 'arm64' }];
  for (const change of changes) expect(await contentWith(change)).not.toBe(one?.contentId);
});

test('in the containerd store, an image has a registry digest only after a pull, also for the next agent', async () => {
  await using docker = await recordedEngine('docker-26.1-containerd');
  docker.responses['/images/create'] = { status: 'Downloaded newer image for recorded:1' };
  const newAgent = async () => {
    const pulled = await PulledImages.open(join(docker.directory, 'pulled'), silentLog);
    return new DockerEngine({ socketPath: docker.socketPath, world: realWorld, pulled });
  };
  const digestsOf = async (engine: DockerEngine) =>
    [...(await engine.listImages()), (await engine.inspectImage('recorded:1')) ?? { names: [] }].flatMap(registryNames);
  const first = await newAgent();
  expect(await digestsOf(first)).toEqual([]);
  await first.pullImage('recorded:1', undefined);
  const digest = expect.stringMatching(/^recorded@sha256:/);
  expect(await digestsOf(await newAgent())).toEqual([digest, digest]);
});

test('an uninstall removes only the image names of Berth, and none while another node uses the engine', async () => {
  await using docker = await recordedEngine('docker-26.1-containerd');
  const RepoTags = ['web:1', 'berth.local/team/web:1', 'berth.dev/sandbox:0123'];
  const removals = () => docker.requests.filter((request) => request.startsWith('DELETE'));
  docker.responses['/images/json'] = [{ Id: 'sha256:1', RepoTags, RepoDigests: ['berth.local/team/web@sha256:1'] }];
  docker.responses['/containers/json'] = [{ Id: 'c' }];
  const Config = { Image: 'web:1', Labels: { 'berth.dev/node': 'other' } };
  docker.responses['/containers/c/json'] = { Id: 'c', Name: '/c', Config, HostConfig: {}, State: { Running: true } };
  await removeOwnImages(docker.socketPath);
  expect(removals()).toEqual([]);
  docker.responses['/containers/json'] = [];
  await removeOwnImages(docker.socketPath);
  expect(removals()).toEqual(['DELETE /images/berth.local/team/web:1', 'DELETE /images/berth.dev/sandbox:0123']);
});

test('a missing log file is an error, unless the container has never run', async () => {
  await using docker = await recordedEngine('docker-20.10');
  const engine = new DockerEngine({ socketPath: docker.socketPath, world: realWorld, rootDirectory: docker.directory });
  const logOf = (StartedAt: string) => {
    docker.responses['/containers/c/json'] = {
      Id: 'c',
      HostConfig: { LogConfig: { Type: 'local' } },
      State: { StartedAt },
    };
    return Readable.from(
      engine.logs('c', { follow: false, timestamps: false }, new AbortController().signal),
    ).toArray();
  };
  expect(await logOf('0001-01-01T00:00:00Z')).toEqual([]);
  await expect(logOf('2026-01-01T00:00:00Z')).rejects.toThrow(
    `the log file ${docker.directory}/containers/c/local-logs/container.log of the container engine does not exist`,
  );
});
