import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Container, Pod, PodSpec, Volume, VolumeMount } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { copyNamespaceObject } from '../../../../test/support/copy-namespace.ts';
import { ContainerSpecBuilder } from '../../src/container/container-spec-builder.ts';
import { dockerContainerBody } from '../../src/engine/docker-container-body.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import type { MountTool } from '../../src/volume/mount-tool.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { factsOf } from '../support/fake-facts.ts';
import { aPod, scope } from '../support/fake-node.ts';

const features = ['apparmor', 'seccomp'];

const config = new ConfigStore();
let limitCopies = async (): Promise<void> => undefined;
let root: string;
let composer: ContainerSpecBuilder;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'pod-to-engine-'));
  const engine = new FakeEngine({ world: new FakeWorld(), images: { web: {} } });
  composer = new ContainerSpecBuilder({
    engine,
    scope,
    sandboxImage: 'sandbox',
    directories: new PodDirectories({ root, dataDir: '/disk', runtimeDir: '/memory' }),
    // The agent itself mounts only subPaths.
    mounts: {} as MountTool,
    access: directAccess(),
    config,
    limitCopies: () => limitCopies(),
    engineFacts: await factsOf(engine),
    inventory: () => new Map(),
    profiles: { seccompDirectory: root, features },
    podPidsMax: 6000,
    imageVolumes: { prepare: async () => undefined },
    clusterDomain: () => 'cluster.local',
    services: () => [],
    facts: () => ({ nodeName: 'n1', hostIps: ['192.0.2.1'], allocatable: {} }),
  });
});
afterAll(() => rm(root, { recursive: true }));

/** The Docker create request for the pod's only container. */
async function bodyOf(container: Partial<Container>, ofPod: Partial<PodSpec> = {}, metadata: Pod['metadata'] = {}) {
  const spec = { name: 'web', image: 'web', ...container };
  const place = { attempt: 0, sandboxId: 's', podIp: '10.244.0.2', runtime: '', devices: '', backoffSeconds: 0 };
  const pod = aPod({ containers: [spec], ...ofPod }, metadata);
  return dockerContainerBody(await composer.container(pod, { spec, role: 'container', sidecar: false }, place));
}

test('a default container has no privileges and no limits, and shares only the namespaces of its pod', async () => {
  const body = await bodyOf({});
  expect(body).toMatchObject({ Image: 'web', User: '', Tty: false, OpenStdin: false, StopTimeout: 30 });
  expect(body.Healthcheck).toEqual({ Test: ['NONE'] });
  expect([body.Entrypoint, body.Cmd, body.WorkingDir]).toEqual([undefined, undefined, undefined]);
  expect(body.HostConfig).toEqual({
    NetworkMode: 'container:s',
    IpcMode: 'container:s',
    CgroupParent: '/berth',
    PidMode: '',
    Mounts: ['/etc/hosts', '/etc/hostname', '/etc/resolv.conf', '/dev/termination-log'].map((Target) =>
      expect.objectContaining({ Target, ReadOnly: false }),
    ),
    Privileged: false,
    CapAdd: [],
    CapDrop: [],
    GroupAdd: [],
    ReadonlyRootfs: false,
    SecurityOpt: [],
    Sysctls: {},
    CpuShares: 2,
    PidsLimit: 6000,
    OomScoreAdj: 500,
    RestartPolicy: { Name: 'no' },
    LogConfig: { Type: 'local', Config: { 'max-size': String(10 * 2 ** 20), 'max-file': '5', compress: 'false' } },
  });
});

const env = [{ name: 'A', value: '1' }];

test.each<[Partial<Container>, object]>([
  [{ env }, { Env: ['A=1'] }],
  [
    { env, command: ['run', '$(A)'] },
    { Entrypoint: ['run', '1'], Cmd: [] },
  ],
  [{ env, args: ['$(A)', '$$(A)', '$(B)'] }, { Cmd: ['1', '$(A)', '$(B)'] }],
  [{ workingDir: '/srv' }, { WorkingDir: '/srv' }],
  [{ tty: true }, { Tty: true, OpenStdin: false, StdinOnce: false }],
  [{ stdin: true }, { Tty: false, OpenStdin: true, StdinOnce: false }],
  [{ stdinOnce: true }, { Tty: false, OpenStdin: false, StdinOnce: true }],
  [{ lifecycle: { stopSignal: 'SIGQUIT' } }, { StopSignal: 'SIGQUIT' }],
  [{ securityContext: { runAsUser: 5, runAsGroup: 6 } }, { User: '5:6' }],
  [
    { resources: { limits: { cpu: '500m' } } },
    { HostConfig: { CpuShares: 512, CpuPeriod: 100_000, CpuQuota: 50_000 } },
  ],
  [{ resources: { limits: { memory: '1Gi' } } }, { HostConfig: { Memory: 2 ** 30, MemorySwap: 2 ** 30 } }],
])('passes %j to the engine', async (container, wanted) => {
  expect(await bodyOf(container)).toMatchObject(wanted);
});

test.each<[NonNullable<Container['securityContext']>, object]>([
  [{ privileged: true }, { Privileged: true }],
  [{ capabilities: { add: ['NET_ADMIN'] } }, { CapAdd: ['NET_ADMIN'] }],
  [{ capabilities: { drop: ['ALL'] } }, { CapDrop: ['ALL'] }],
  [{ readOnlyRootFilesystem: true }, { ReadonlyRootfs: true }],
  [{ allowPrivilegeEscalation: false }, { SecurityOpt: ['no-new-privileges'] }],
  [{ allowPrivilegeEscalation: true }, {}],
  [{ seccompProfile: { type: 'Unconfined' } }, { SecurityOpt: ['seccomp=unconfined'] }],
  [{ seccompProfile: { type: 'RuntimeDefault' } }, {}],
  [{ appArmorProfile: { type: 'Unconfined' } }, { SecurityOpt: ['apparmor=unconfined'] }],
  [{ appArmorProfile: { type: 'Localhost', localhostProfile: 'web' } }, { SecurityOpt: ['apparmor=web'] }],
  [{ seLinuxOptions: { type: 'web_t' } }, { SecurityOpt: ['label=type:web_t'] }],
])('%j changes this privilege and no other', async (securityContext, changed) => {
  expect((await bodyOf({ securityContext })).HostConfig).toEqual({ ...(await bodyOf({})).HostConfig, ...changed });
});

test.each<[Partial<PodSpec>, object]>([
  [{ terminationGracePeriodSeconds: 90 }, { StopTimeout: 90 }],
  [{ hostIPC: true }, { HostConfig: { IpcMode: 'host', PidMode: '' } }],
  [
    { initContainers: [{ name: 'once' }, { name: 'sidecar', restartPolicy: 'Always' }] },
    { HostConfig: { PidsLimit: 3000 } },
  ],
  [{ hostPID: true }, { HostConfig: { IpcMode: 'container:s', PidMode: 'host' } }],
  [{ shareProcessNamespace: true }, { HostConfig: { PidMode: 'container:s' } }],
  [{ securityContext: { fsGroup: 0, supplementalGroups: [4] } }, { HostConfig: { GroupAdd: ['4', '0'] } }],
  [
    { securityContext: { seccompProfile: { type: 'Unconfined' } } },
    { HostConfig: { SecurityOpt: ['seccomp=unconfined'] } },
  ],
  [{ resources: { limits: { memory: '1Gi' } } }, { HostConfig: { CgroupParent: '/berth/podu1' } }],
])('the pod setting %j applies to its containers', async (ofPod, wanted) => {
  expect(await bodyOf({}, ofPod)).toMatchObject(wanted);
});

test('engine settings from the annotation are passed on, and a device is not a mount', async () => {
  const settings = { init: true, ulimits: { nofile: { soft: 1, hard: 2 } }, devices: ['/dev/modem'] };
  const { HostConfig } = await bodyOf(
    { volumeMounts: [{ name: 'v', mountPath: '/dev/modem' }] },
    { volumes: [{ name: 'v', hostPath: { path: '/dev/ttyUSB0' } }] },
    { annotations: { 'engine.berth.dev/web': JSON.stringify(settings) } },
  );
  expect(HostConfig).toMatchObject({
    Init: true,
    Ulimits: [{ Name: 'nofile', Soft: 1, Hard: 2 }],
    Devices: [{ PathOnHost: '/dev/ttyUSB0', PathInContainer: '/dev/modem', CgroupPermissions: 'rwm' }],
  });
  expect(HostConfig?.Mounts?.map(({ Target }) => Target)).not.toContain('/dev/modem');
});

test.each<Omit<Volume, 'name'>>([
  { emptyDir: {} },
  { persistentVolumeClaim: { claimName: 'c' } },
  { csi: { driver: 'd' } },
])('a volume in which a pod can create device nodes is not accepted as a device: %j', async (source) => {
  const body = bodyOf(
    { volumeMounts: [{ name: 'v', mountPath: 'v' }] },
    { volumes: [{ name: 'v', ...source }] },
    { annotations: { 'engine.berth.dev/web': '{"devices":["/v"]}' } },
  );
  await expect(body).rejects.toThrow('must be the mount of a hostPath volume');
});

test('a claim that is a directory is not accepted in volumeDevices', async () => {
  await mkdir(join(root, 'memory/pods/u1/volumes/directory'), { recursive: true });
  const body = bodyOf(
    { volumeDevices: [{ name: 'directory', devicePath: '/dev/d' }] },
    { volumes: [{ name: 'directory', persistentVolumeClaim: { claimName: 'c' } }] },
  );
  await expect(body).rejects.toThrow('must have volumeMode Block, found Filesystem');
});

const hostPath = { path: '/mnt' };
const [onDisk, inMemory] = ['/disk/pods/u1/volumes/v', '/memory/pods/u1/volumes/v'];

test.each<[Omit<Volume, 'name'>, Partial<VolumeMount>, object]>([
  [{ hostPath }, {}, { Source: '/mnt', ReadOnly: false, BindOptions: { Propagation: '' } }],
  [{ hostPath }, { readOnly: true }, { ReadOnly: true, BindOptions: { ReadOnlyNonRecursive: true } }],
  [{ hostPath }, { mountPropagation: 'None' }, { BindOptions: { Propagation: '' } }],
  [{ hostPath }, { mountPropagation: 'HostToContainer' }, { BindOptions: { Propagation: 'rslave' } }],
  [{ hostPath }, { mountPropagation: 'Bidirectional' }, { BindOptions: { Propagation: 'rshared' } }],
  [{ hostPath }, { mountPath: 'data' }, { Target: '/data' }],
  [{ hostPath }, { mountPath: '/etc/hosts' }, { Source: '/mnt' }],
  [{ emptyDir: {} }, {}, { Source: onDisk, ReadOnly: false }],
  [{ emptyDir: { medium: 'Memory' } }, {}, { Source: inMemory, ReadOnly: false }],
  [{ configMap: { name: 'c' } }, { readOnly: false }, { Source: onDisk, ReadOnly: true }],
  [{ downwardAPI: {} }, {}, { Source: onDisk, ReadOnly: true }],
  [{ secret: { secretName: 's' } }, {}, { Source: inMemory, ReadOnly: true }],
  [{ image: { reference: 'files' } }, {}, { Source: onDisk, ReadOnly: true }],
  [{ projected: {} }, {}, { Source: inMemory, ReadOnly: true }],
  [{ persistentVolumeClaim: { claimName: 'c' } }, {}, { ReadOnly: false }],
  [{ persistentVolumeClaim: { claimName: 'c', readOnly: true } }, {}, { ReadOnly: true }],
  [{ nfs: { server: 's', path: '/', readOnly: true } }, {}, { ReadOnly: true }],
  [{ csi: { driver: 'd', readOnly: true } }, {}, { ReadOnly: true }],
])('%j with %j is mounted once with the combined settings', async (source, mount, wanted) => {
  const { HostConfig } = await bodyOf(
    { volumeMounts: [{ name: 'v', mountPath: '/data', ...mount }] },
    { volumes: [{ name: 'v', ...source }] },
  );
  const path = join('/', mount.mountPath ?? 'data');
  expect(HostConfig?.Mounts?.filter(({ Target }) => Target === path)).toMatchObject([wanted]);
});

test('under SELinux the engine relabels the files of the agent, but no host path or network volume', async () => {
  features.push('selinux');
  onTestFinished(() => void features.pop());
  const volumes = [
    { name: 'v', secret: { secretName: 's' } },
    { name: 'host', hostPath },
    { name: 'nfs', nfs: { server: 's', path: '/' } },
    { name: 'claim', persistentVolumeClaim: { claimName: 'of-a-driver' } },
  ];
  const { HostConfig } = await bodyOf(
    { volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })) },
    { volumes },
  );
  expect(HostConfig?.Mounts?.map(({ Target }) => Target)).toEqual(['/host', '/nfs', '/claim']);
  expect(HostConfig?.Binds).toEqual(
    expect.arrayContaining([`${inMemory}:/v:ro,z`, '/disk/pods/u1/etc/hosts:/etc/hosts:rw,z']),
  );
});

const sysctls = ['kernel.shm_rmid_forced', 'net.ipv4.tcp_syncookies'].map((name) => ({ name, value: '1' }));

test.each<[Partial<PodSpec>, string | undefined, object]>([
  [{}, 'web-1', {}],
  [{ hostname: 'box' }, 'box', {}],
  [{ hostNetwork: true }, undefined, { CapAdd: [] }],
  [{ hostIPC: true }, 'web-1', { IpcMode: 'host' }],
  [{ hostPID: true }, 'web-1', { PidMode: 'host' }],
  [{ securityContext: { sysctls } }, 'web-1', { Sysctls: { 'kernel.shm_rmid_forced': '1' } }],
])('the sandbox of a pod with %j has only the privileges that it needs', async (ofPod, hostname, changed) => {
  const { HostConfig, Hostname } = dockerContainerBody(
    await composer.sandbox(aPod(ofPod), 0, { devices: '', podIp: '' }),
  );
  const wanted = {
    IpcMode: 'shareable',
    PidMode: '',
    Privileged: false,
    CapAdd: ['SYS_ADMIN'],
    CapDrop: ['ALL'],
    ReadonlyRootfs: true,
    SecurityOpt: ['no-new-privileges'],
    Sysctls: {},
  };
  expect(HostConfig).toEqual(expect.objectContaining({ ...wanted, ...changed }));
  expect(Hostname).toBe(hostname);
});

const withSettings = (settings: object) => ({ annotations: { 'engine.berth.dev/web': JSON.stringify(settings) } });

test.each<[object, Container['securityContext'] & object, string]>([
  [{ user: 'postgres' }, {}, 'postgres'],
  [{ user: 'postgres', group: 'staff' }, {}, 'postgres:staff'],
  [{ user: 'postgres' }, { runAsGroup: 33 }, 'postgres:33'],
  [{ user: 'root', group: 'staff' }, { runAsUser: 1000, runAsNonRoot: true }, '1000:staff'],
])('the names %j with %j make the user %s', async (settings, securityContext, user) => {
  const body = await bodyOf({ securityContext }, {}, withSettings({ ...settings, groups: ['video'] }));
  expect([body.User, body.HostConfig?.GroupAdd]).toEqual([user, ['video']]);
});

test.each(['root', '0', '00', 'toor'])('the user name %s does not get around runAsNonRoot', async (user) => {
  await expect(bodyOf({ securityContext: { runAsNonRoot: true } }, {}, withSettings({ user }))).rejects.toThrow(
    'container has runAsNonRoot',
  );
});

test.each([
  ['the default', 2 ** 30, '{}', { Soft: 1_048_576, Hard: 1_048_576 }],
  ["the engine's lower hard limit", 524_288, '{}', { Soft: 524_288, Hard: 524_288 }],
  ['its own setting', 524_288, '{"ulimits": {"nofile": {"soft": 10, "hard": 20}}}', { Soft: 10, Hard: 20 }],
])('the limit of open files of a container is %s', async (_what, openFilesMax, settings, limit) => {
  const spec = { name: 'web', image: 'web' };
  const pod = aPod({ containers: [spec] }, { annotations: { 'engine.berth.dev/web': settings } });
  const place = { attempt: 0, sandboxId: 's', podIp: '', runtime: '', devices: '', backoffSeconds: 0, openFilesMax };
  const body = dockerContainerBody(await composer.container(pod, { spec, role: 'container', sidecar: false }, place));
  expect(body.HostConfig?.Ulimits).toEqual([{ Name: 'nofile', ...limit }]);
});

test("as in Docker, a container can lose its image's variables, and a read-only one cannot write /etc/hosts", async () => {
  const configOf = async (behavior: string, readOnlyRootFilesystem: boolean) => {
    const annotations = {
      'docker.berth.dev/behavior': behavior,
      'docker.berth.dev/containers': '{"web": {"unset": ["GONE", "SET"]}}',
    };
    const container = { env: [{ name: 'SET', value: '1' }], securityContext: { readOnlyRootFilesystem } };
    const { Env, HostConfig } = await bodyOf(container, {}, { annotations });
    const hosts = HostConfig?.Mounts?.find(({ Target }) => Target === '/etc/hosts');
    return [Env?.filter((each) => /^(?:GONE|SET)/.test(each)), hosts?.ReadOnly];
  };
  expect(await configOf('true', true)).toEqual([['SET=1', 'GONE'], true]);
  expect(await configOf('true', false)).toEqual([['SET=1', 'GONE'], false]);
  expect(await configOf('', true)).toEqual([['SET=1'], false]);
});

test('only a pod that behaves as in Docker gets the tmpfs of the engine and its own IPC namespace', async () => {
  const volumes = [
    { name: 'memory', emptyDir: { medium: 'Memory' } },
    { name: 'disk', emptyDir: {} },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}/` }));
  const configOf = async (behavior: string, settings: object, ofPod: Partial<PodSpec> = {}) => {
    const web = { tmpfs: { '/memory': ['exec', 'uid=1'], '/disk': [] }, ...settings };
    const annotations = {
      'docker.berth.dev/behavior': behavior,
      'docker.berth.dev/containers': JSON.stringify({ web }),
    };
    const {
      IpcMode,
      Mounts = [],
      Tmpfs,
    } = (await bodyOf({ volumeMounts }, { volumes, ...ofPod }, { annotations })).HostConfig ?? {};
    return [IpcMode, Tmpfs, Mounts[0]?.Target];
  };
  expect(await configOf('true', {})).toEqual(['private', { '/memory': 'exec,uid=1' }, '/disk/']);
  expect(await configOf('', {})).toEqual(['container:s', undefined, '/memory/']);
  expect((await configOf('true', { sharesIpc: true }))[0]).toBe('container:s');
  expect((await configOf('true', {}, { hostIPC: true }))[0]).toBe('host');
  await expect(configOf('true', { tmpfs: { '/memory': ['bind'] } })).rejects.toThrow('only mount options of a tmpfs');
});

test('a container of a copy is in the cgroup of copies, ranks first for the OOM killer, and needs the limit', async () => {
  config.put('Namespace', copyNamespaceObject());
  const metadata = { namespace: 'copy-1', uid: 'u' };
  const resources = { limits: { cpu: '1', memory: '1Gi' }, requests: { cpu: '1', memory: '1Gi' } };
  expect((await bodyOf({ resources }, {}, metadata)).HostConfig).toMatchObject({
    CgroupParent: '/berth_copies',
    OomScoreAdj: 1000,
  });
  expect((await bodyOf({}, { resources }, metadata)).HostConfig).toMatchObject({ CgroupParent: '/berth_copies/podu' });
  limitCopies = () => Promise.reject(new Error('no memory controller'));
  await expect(bodyOf({}, {}, metadata)).rejects.toThrow('no memory controller');
  expect((await bodyOf({})).HostConfig).toMatchObject({ CgroupParent: '/berth' });
});
