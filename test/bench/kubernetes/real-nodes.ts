import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { cleanup } from '@berth/node-agent';
import { freePorts } from '@berth/testing';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { type ControlPlane, Processes } from './control-planes.ts';
import { until } from './waiting.ts';

/** The nodes use the range that RFC 2544 reserves for benchmarks, so that they hide no network of the machine. */
export const berthPodCidr = '198.18.0.0/16';
const kubeletPodCidr = '198.19.0.0/24';
const kubeletBridge = 'bench-cni0';
const cniDirectory = '/usr/lib/cni';
export const image = 'berth.test/bench:1';

export async function run(program: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout.trim();
}

/** Builds an image that sleeps. It also serves as the sandbox image of Kubernetes. */
export async function importImage(): Promise<AsyncDisposable> {
  const script = `tar -cC /bin --dereference busybox | docker import --change 'ENTRYPOINT ["/busybox", "sleep", "1d"]' - "$0"`;
  await run('sh', '-c', script, image);
  return { [Symbol.asyncDispose]: async () => void (await run('docker', 'image', 'rm', image)) };
}

/** Joins an agent to a Berth server on this machine. */
export async function startAgent(
  server: ControlPlane,
  checkout: string,
  node: { readonly name: string; readonly ip: string; readonly spareSandboxes?: number },
): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const berth = join(checkout, 'berth');
  const kubeconfig = join(server.directory, 'server', 'admin.kubeconfig');
  const dataDir = join(server.directory, node.name);
  stack.defer(() => cleanup({ nodeName: node.name, dataDir }));
  stack.use(new Processes()).start(berth, ['agent', '--create-node-ip'], {
    name: node.name,
    'node-ip': node.ip,
    'data-dir': dataDir,
    'kubelet-dir': join(dataDir, 'kubelet'),
    'kubelet-port': 0,
    server: loadKubeconfig(kubeconfig).server,
    token: await run('env', `KUBECONFIG=${kubeconfig}`, berth, 'token', 'create', '--role', 'agent'),
    ...(node.spareSandboxes === undefined ? {} : { 'spare-sandboxes': node.spareSandboxes }),
  });
  return stack.move();
}

/** Starts a kubelet with a containerd of its own. They get their own mounts and processes, and end together. */
export async function startKubelet(server: ControlPlane, programs: string, name: string): Promise<AsyncDisposable> {
  for (const path of [join(programs, 'kubelet'), join(cniDirectory, 'bridge')])
    if (!existsSync(path)) throw new Error(`a Kubernetes node needs ${path}, which does not exist`);
  await using stack = new AsyncDisposableStack();
  const directory = join(server.directory, name);
  const cgroup = `bench-kubelet-${process.pid}`;
  const mounts = await run('findmnt', '--list', '--noheadings', '--types', 'cgroup,cgroup2', '--output', 'TARGET');
  const cgroups = mounts.split('\n').map((mount) => join(mount, cgroup));
  for (const path of ['cni', 'lib', 'log'].map((each) => join(directory, each))) await mkdir(path, { recursive: true });
  for (const path of cgroups) {
    await mkdir(path, { recursive: true });
    // The processes of the pods exit a moment after the kubelet.
    stack.defer(() => until(() => removeCgroup(path), 200, sleep));
  }
  stack.defer(() => run('ip', 'link', 'delete', kubeletBridge).then(noop, noop));
  const [port = 0] = await freePorts(1);
  for (const [file, text] of Object.entries(kubeletFiles(directory, cgroup, port)))
    await writeFile(join(directory, file), text);
  await run('docker', 'save', '--output', join(directory, 'image.tar'), image);
  const namespaces = ['--mount', '--uts', '--ipc', '--pid', '--mount-proc', '--kill-child'];
  const kubelet = [join(programs, 'kubelet'), `--kubeconfig=${join(server.directory, 'kubeconfig')}`];
  stack.use(new Processes()).start('unshare', [...namespaces, 'sh', join(directory, 'boot'), directory, ...kubelet], {
    config: join(directory, 'kubelet.json'),
    'hostname-override': name,
  });
  return stack.move();
}

const noop = (): void => undefined;

/** False while the cgroup or one of its children has processes. */
async function removeCgroup(path: string): Promise<boolean> {
  if (!existsSync(path)) return true;
  for (const entry of await readdir(path, { withFileTypes: true }))
    if (entry.isDirectory()) await removeCgroup(join(path, entry.name));
  return rmdir(path).then(
    () => true,
    () => false,
  );
}

/**
 * Private mounts keep the node away from the machine's engine. A kubelet would also change six settings of the kernel,
 * so it is shown files that already have its values.
 */
const bootScript = `set -e
cd "$1"; shift
mount -t tmpfs run /run
mount --bind lib /var/lib
mount --bind log /var/log
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \\
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run)
  echo "\${setting#*=}" > "$file"
  mount --bind "$file" "/proc/sys/\${setting%=*}"
done
mount --make-rshared /
containerd --config containerd.toml &
until ctr --namespace k8s.io images import image.tar; do sleep 1; done
"$@" &
wait $!
`;

function kubeletFiles(directory: string, cgroup: string, port: number): Readonly<Record<string, string>> {
  const ipam = { type: 'host-local', subnet: kubeletPodCidr };
  const plugins = [{ type: 'bridge', bridge: kubeletBridge, isDefaultGateway: true, ipam }];
  return {
    boot: bootScript,
    'cni/pods.conflist': JSON.stringify({ cniVersion: '1.0.0', name: 'pods', plugins }),
    'containerd.toml': `version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${image}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "${cniDirectory}", conf_dir = "${directory}/cni" }
`,
    'kubelet.json': JSON.stringify({
      ...{ apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration' },
      ...{ address: '127.0.0.1', port, healthzPort: 0, makeIPTablesUtilChains: false, resolvConf: '' },
      ...{ cgroupRoot: `/${cgroup}`, failSwapOn: false, oomScoreAdj: 0, volumePluginDir: join(directory, 'flex') },
      ...{ imageGCHighThresholdPercent: 100, evictionHard: { 'memory.available': '100Mi' } },
    }),
  };
}
