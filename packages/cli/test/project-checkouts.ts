// Real checkouts, the converter and the agent's delivery, without a cluster.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { engineSettingsOf, localVolumeDriver, type Pod, type Secret } from '@berth/api';
import { type ClusterFacts, loadProject, Problems, problemText, type Stack, stackOf, templateOf } from '@berth/compose';
import { expect } from 'vitest';
import { deployed } from '../../../test/support/compose/converted.ts';
import { answerFileQuestion, deliverFiles } from '../../node-agent/src/volume/file-delivery.ts';
import { OpenPath } from '../../node-agent/src/volume/files/open-path.ts';
import { unpackArchive } from '../../node-agent/src/volume/files/unpack-archive.ts';
import { directAccess } from '../../node-agent/src/volume/files/volume-operations.ts';
import { PodDirectories } from '../../node-agent/src/volume/pod-directories.ts';
import { volumePath } from '../../node-agent/src/volume/pod-files.ts';
import { outgoingCopy } from '../src/stack/directory-copies.ts';
import { projectFiles } from '../src/stack/stack-project.ts';

/** Null removes a file. */
type Files = Readonly<Record<string, string | null>>;

export let root: string;
let cluster: Pick<ClusterFacts, 'claims' | 'secrets' | 'workloads'>;
let images: Map<string, Buffer>;
let pods: number;

export function openCheckouts(): void {
  root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'berth-files-')));
  [cluster, images, pods] = [{ workloads: new Map(), claims: new Map() }, new Map(), 0];
}

export const removeCheckouts = () => fs.rmSync(root, { recursive: true });

/** As in a stack that an earlier release has deployed. */
export function forgetFileLists(): void {
  cluster = { ...cluster, secrets: new Map() };
}

export const tools = () => ({
  access: directAccess(),
  directories: new PodDirectories({ root: '', dataDir: join(root, 'agent'), runtimeDir: join(root, 'run') }),
});
export const git = (checkout: string, ...args: string[]) =>
  execFileSync('git', ['-C', join(root, checkout), '-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args]);

export function write(checkout: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(root, checkout, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    if (text === null) fs.rmSync(path, { recursive: true });
    else fs.writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
}

export function commit(checkout: string, files: Files): void {
  write(checkout, files);
  git(checkout, 'add', '-A');
  git(checkout, 'commit', '-qm', 'change');
}

export function contentsOf(directory: string): Files {
  const entries = fs.readdirSync(join(root, directory), { recursive: true, withFileTypes: true });
  const paths = entries.flatMap((each) => (each.isFile() ? join(each.parentPath, each.name) : []));
  return Object.fromEntries(
    paths.map((path) => [path.slice(join(root, directory).length + 1), fs.readFileSync(path, 'utf8')]),
  );
}
export const served = () => contentsOf('server/conf');

const copyMarks = {
  'berth.dev/sealed': 'true',
  'berth.dev/copy-of': JSON.stringify({ namespace: 'shop', namespaceUid: 'n1', name: 'copy', uid: 'c' }),
};
const namespaceOf = (name: string, uid: string) => ({
  metadata: { name, uid, annotations: name === 'copy' ? copyMarks : {} },
});

/** Every claim is bound to the directory `agent/volumes/claim`. */
export function configOf(shared: Stack['shared'], uid = 'n1') {
  const get = (kind: string, _namespace: string, name: string) =>
    ({
      Namespace: namespaceOf(name, uid),
      PersistentVolumeClaim: { spec: { volumeName: 'claim' } },
      PersistentVolume: { spec: { csi: { driver: localVolumeDriver, volumeHandle: 'claim' } } },
    })[kind] ?? shared.find((each) => each.metadata.name === name);
  return { get } as never;
}

/** Starts a pod of each service, or of the named one. */
export async function start(
  { services, shared }: Stack,
  only?: string,
  namespace = 'shop',
  uid = 'n1',
): Promise<readonly Pod[]> {
  const started: Pod[] = [];
  const own = tools();
  const config = configOf(shared, uid);
  for (const { workload } of services.filter(({ name }) => name === (only ?? name))) {
    const { metadata, spec } = templateOf(workload);
    const state = {
      creationTimestamp: new Date(++pods * 1_000).toISOString(),
      ownerReferences: [{ kind: workload.kind === 'Job' ? 'Job' : 'ReplicaSet' }],
    };
    const pod = { metadata: { ...metadata, ...state, namespace, uid: `u${pods}` }, spec } as never as Pod;
    started.push(pod);
    if (workload.kind === 'Job') fs.mkdirSync(own.directories.podOnDisk(`u${pods}`), { recursive: true });
    const [container = expect.unreachable()] = pod.spec.containers;
    const { files = {}, seeds = {} } = engineSettingsOf(pod, container.name);
    for (const [name, { image }] of Object.entries(seeds)) {
      const path = volumePath(own.directories, pod, { name, emptyDir: {} });
      fs.mkdirSync(path, { recursive: true });
      await using target = await OpenPath.trusted(path);
      const ids = { uid: process.getuid?.(), gid: process.getgid?.() };
      const place = (parts: readonly string[], header: object) => Object.assign(header, ids) && parts.slice(1);
      await unpackArchive([images.get(image)] as never, target, { place, fileModeMask: 0o777 });
    }
    await deliverFiles({ ...own, config }, pod, container, files);
  }
  return started;
}

/** Only the checkout `server` is on the node. A deploy with findings changes nothing unless they are accepted. */
export async function deploy(checkout: string, { accepts = false, starts = true } = {}) {
  const [files, directory] = [projectFiles(undefined), join(root, checkout)];
  const convert = (nodeFiles = new Map()) => {
    const problems = new Problems();
    const project = loadProject(
      { files: [join(directory, 'compose.yaml')], environment: new Map([['PWD', directory]]) },
      files,
      problems,
    );
    const stack = stackOf({
      ...{ stack: 'shop', namespace: 'shop', project, files, problems, directory: '/nowhere' },
      hasLocalNodes: checkout === 'server',
      cluster: { ...cluster, images: new Map(), outdatedNodes: new Set(), nodeFiles },
    });
    return { stack, errors: problems.errors.map(problemText).join() };
  };
  const questions = [...(convert().stack.fileQuestions ?? [])];
  const answers = questions.map(async ([key, { hostPath = '', names, subPath = '' }]) => {
    return [key, [await answerFileQuestion(tools(), { place: { hostPath }, subPath, names })]] as const;
  });
  const { errors, stack } = convert(new Map(await Promise.all(answers)));
  const findings = stack.fileFacts?.dangers.map(({ code, subject }) => `${code}:${subject}`) ?? [];
  const secrets = new Map(
    stack.shared.flatMap((each) => (each.kind === 'Secret' ? [[each.metadata.name ?? '', each as Secret]] : [])),
  );
  const restarts = JSON.stringify([...secrets]) !== JSON.stringify([...(cluster.secrets ?? [])]);
  let started: readonly Pod[] = [];
  if (errors === '' && (accepts || findings.length === 0)) {
    for (const copy of stack.copies) images.set(copy.image, Buffer.concat(await outgoingCopy(copy).open().toArray()));
    cluster = { ...deployed({ stack }), secrets };
    if (starts) started = await start(stack);
  }
  return { stack, started, errors, findings, restarts, asks: questions.length > 0 };
}

/** A service whose new replica waits still has the template of `stack` in the one that serves. */
export function keepServing({ services, shared }: Stack): void {
  const workloads = [...cluster.workloads].map(([name, each]) => {
    const { workload } = services.find((service) => service.name === name) ?? expect.unreachable();
    const text = JSON.stringify(templateOf(workload)).replaceAll(/"secretName":"[^"]+/g, '$&-old');
    return [name, workload.kind === 'Job' ? each : { ...each, serving: JSON.parse(text) }] as const;
  });
  const versions = shared.map((each) => [`${each.metadata.name}-old`, each as Secret] as const);
  cluster = { ...cluster, workloads: new Map(workloads), secrets: new Map([...(cluster.secrets ?? []), ...versions]) };
}

export const fileOf = (...mounts: string[]): string =>
  `services:\n${mounts.map((each, index) => `  s${index}: {image: a, restart: always, volumes: ["${each}"]}`).join('\n')}`;

/** The first deploy is on the server, and the laptop is a clone. */
export async function onServer(files: Files = {}) {
  fs.mkdirSync(join(root, 'server'));
  git('server', 'init', '-q');
  commit('server', {
    'compose.yaml': fileOf('./conf:/c'),
    'conf/a': '1',
    'conf/b': '1',
    '.gitignore': '*.db',
    ...files,
  });
  git('.', 'clone', '-q', 'server', 'laptop');
  return await deploy('server');
}
