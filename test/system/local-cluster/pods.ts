import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Container, Pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { singlePod } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { exitingOnSigterm } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'pods';
const withinMs = 30_000;

const settings = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'settings' },
  data: { greeting: 'hello', COLOUR: 'blue' },
};
const keys = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData: { password: 'swordfish' } };

/**
 * The script of the pod `rich`. It prints its arguments, environment and files, then keeps copying a file that may
 * change.
 */
const report = `
echo "args: $0 $1"
echo "literal: $LITERAL; composed: $COMPOSED; from a map: $GREETING; all of a map: $COLOUR; secret: $PASSWORD"
echo "pod: $POD_NAME on $NODE_NAME with $POD_IP; memory limit: $MEMORY_LIMIT"
echo "init left: $(cat /work/init)"
echo "from the pod" > /host/file
echo "files: $(cat /config/greeting) $(cat /secret/password) $(ls /config)"
trap 'exit 0' TERM
while :; do cat /config/greeting > /work/seen; sleep 0.1; done
`;

function richPod(hostDirectory: string): object {
  const fieldOf = (fieldPath: string) => ({ fieldRef: { fieldPath } });
  const main: Partial<Container> = {
    command: ['sh', '-c', report, 'zero'],
    args: ['one'],
    envFrom: [{ configMapRef: { name: 'settings' } }],
    env: [
      { name: 'LITERAL', value: 'plain' },
      { name: 'COMPOSED', value: 'very $(LITERAL)' },
      { name: 'GREETING', valueFrom: { configMapKeyRef: { name: 'settings', key: 'greeting' } } },
      { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'keys', key: 'password' } } },
      { name: 'POD_NAME', valueFrom: fieldOf('metadata.name') },
      { name: 'NODE_NAME', valueFrom: fieldOf('spec.nodeName') },
      { name: 'POD_IP', valueFrom: fieldOf('status.podIP') },
      { name: 'MEMORY_LIMIT', valueFrom: { resourceFieldRef: { resource: 'limits.memory' } } },
    ],
    resources: { requests: { cpu: '50m', memory: '16Mi' }, limits: { cpu: '250m', memory: '32Mi' } },
    volumeMounts: [
      { name: 'work', mountPath: '/work' },
      { name: 'config', mountPath: '/config' },
      { name: 'secret', mountPath: '/secret', readOnly: true },
      { name: 'host', mountPath: '/host' },
    ],
  };
  const volumeMounts = [{ name: 'work', mountPath: '/work' }];
  const init: Container = {
    name: 'init',
    image: 'berth.test/system:1',
    command: ['sh', '-c', 'echo prepared > /work/init'],
    volumeMounts,
  };
  return singlePod('rich', main, {
    initContainers: [init],
    volumes: [
      { name: 'work', emptyDir: {} },
      { name: 'config', configMap: { name: 'settings' } },
      { name: 'secret', secret: { secretName: 'keys' } },
      { name: 'host', hostPath: { path: hostDirectory, type: 'Directory' } },
    ],
  });
}

/** Two containers that reach each other, and no other pod, on the loopback interface. */
const pair = singlePod('pair', {});
const asking = 'until wget -q -O - http://127.0.0.1:8080/ 2> /dev/null; do sleep 0.2; done; sleep 3600 & wait';

export function podFeatures(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const hostDirectory = mkdtempSync(join(tmpdir(), 'berth-host-path-'));
  const podOf = (name: string): Promise<Pod> => kubectl.json<Pod>('get', 'pod', name);
  const untilPhase = (name: string, phase: string): Promise<Pod> =>
    until({
      what: `${name} is ${phase}`,
      withinMs,
      poll: () => podOf(name),
      condition: ({ status }) => status?.phase === phase,
    });
  const exec = async (pod: string, ...command: readonly string[]): Promise<string> => {
    const { spec, status } = await podOf(pod);
    const id = (status?.containerStatuses?.[0]?.containerID ?? '').replace('docker://', '');
    return cluster.engineOf(spec.nodeName ?? '').run('exec', id, ...command);
  };

  beforeAll(async () => {
    await kubectl.apply(settings, keys);
    await kubectl.apply(richPod(hostDirectory));
    await kubectl.run('wait', 'pod/rich', '--for=condition=Ready', '--timeout=30s');
  });
  afterAll(() => rmSync(hostDirectory, { recursive: true, force: true }));

  test('a container gets its arguments, environment and volumes', async () => {
    const { spec, status } = await podOf('rich');
    const output = await until({
      what: 'the container has reported',
      withinMs,
      poll: () => kubectl.run('logs', 'rich'),
      condition: (seen) => /^files:.*\n.*\n/m.test(seen),
    });
    expect(output.trimEnd().split('\n')).toEqual([
      'args: zero one',
      'literal: plain; composed: very plain; from a map: hello; all of a map: blue; secret: swordfish',
      `pod: rich on ${spec.nodeName} with ${status?.podIP}; memory limit: ${32 << 20}`,
      'init left: prepared',
      'files: hello swordfish COLOUR',
      'greeting',
    ]);
    expect(readFileSync(join(hostDirectory, 'file'), 'utf8')).toBe('from the pod\n');
  });

  test('limits become cgroup limits, and requests become CPU shares', async () => {
    const engine = cluster.engineOf((await podOf('rich')).spec.nodeName ?? '');
    const [view] = await engine.runningOf({ namespace, pod: 'rich' });
    expect(view?.HostConfig).toMatchObject({ Memory: 32 << 20, CpuShares: 51, CpuQuota: 25_000, CpuPeriod: 100_000 });
  });

  test('a changed ConfigMap reaches the files of a running container', async () => {
    await kubectl.run(
      'patch',
      'configmap',
      'settings',
      '--type=merge',
      '--patch',
      '{"data":{"greeting":"good evening"}}',
    );
    await until({
      what: 'the file has the new content',
      withinMs,
      poll: () => exec('rich', 'cat', '/work/seen'),
      condition: (seen) => seen === 'good evening',
    });
  });

  test('the containers of a pod share one network', async () => {
    const spec = (pair as Pod).spec;
    const second: Container = {
      ...(spec.containers[0] as Container),
      name: 'asker',
      command: [...exitingOnSigterm(asking)],
    };
    await kubectl.apply({ ...pair, spec: { ...spec, containers: [...spec.containers, second] } });
    await kubectl.run('wait', 'pod/pair', '--for=condition=Ready', '--timeout=30s');
    await until({
      what: 'the second container reads the page of the first',
      withinMs,
      poll: () => kubectl.run('logs', 'pair', '-c', 'asker'),
      condition: (seen) => seen === 'pair version 1\n',
    });
  });

  test('restart policies: Never does not restart, and OnFailure restarts until the container succeeds', async () => {
    const volume = { volumeMounts: [{ name: 'work', mountPath: '/work' }] };
    const second = 'test -e /work/ran && exit 0; touch /work/ran; exit 1';
    await kubectl.apply(
      singlePod('succeeds', { command: ['sh', '-c', 'exit 0'] }, { restartPolicy: 'Never' }),
      singlePod('fails', { command: ['sh', '-c', 'exit 3'] }, { restartPolicy: 'Never' }),
      singlePod(
        'second-try',
        { command: ['sh', '-c', second], ...volume },
        { restartPolicy: 'OnFailure', volumes: [{ name: 'work', emptyDir: {} }] },
      ),
    );
    await untilPhase('succeeds', 'Succeeded');
    const failed = await untilPhase('fails', 'Failed');
    expect(failed.status?.containerStatuses?.[0]).toMatchObject({
      restartCount: 0,
      state: { terminated: { exitCode: 3, reason: 'Error' } },
    });
    const second2 = await untilPhase('second-try', 'Succeeded');
    expect(second2.status?.containerStatuses?.[0]?.restartCount).toBe(1);
    expect(await kubectl.run('get', 'pods', 'succeeds', 'fails', '--no-headers')).toMatch(
      /succeeds +0\/1 +Completed[\s\S]+fails +0\/1 +Error/,
    );
  });

  test('a container that keeps failing is restarted with a back-off, which its status reports', async () => {
    await kubectl.apply(singlePod('crashing', { command: ['sh', '-c', 'exit 1'] }));
    await until({
      what: 'kubectl shows CrashLoopBackOff',
      withinMs,
      poll: () => kubectl.run('get', 'pod', 'crashing', '--no-headers'),
      condition: (seen) => /CrashLoopBackOff +[1-9]/.test(seen),
    });
  });

  test('a container that exceeds its memory limit is OOM-killed', async () => {
    // The engine subscribes to the kernel's OOM notifications only after it has started the process.
    const script = 'until test -e /host/eat; do sleep 0.1; done; exec dd if=/dev/zero of=/dev/null bs=96M count=1';
    const greedy = {
      command: ['sh', '-c', script],
      resources: { limits: { memory: '24Mi' } },
      volumeMounts: [{ name: 'host', mountPath: '/host' }],
    };
    const volumes = [{ name: 'host', hostPath: { path: hostDirectory, type: 'Directory' } }];
    await kubectl.apply(singlePod('greedy', greedy, { restartPolicy: 'Never', volumes }));
    await untilPhase('greedy', 'Running');
    writeFileSync(join(hostDirectory, 'eat'), '');
    const { status } = await untilPhase('greedy', 'Failed');
    expect(status?.containerStatuses?.[0]?.state?.terminated).toMatchObject({ reason: 'OOMKilled', exitCode: 137 });
  });

  test('the status names a missing image', async () => {
    await kubectl.apply(singlePod('no-image', { image: 'berth.test/nowhere:1' }));
    await until({
      what: 'kubectl shows the reason',
      withinMs,
      poll: () => kubectl.run('get', 'pod', 'no-image', '--no-headers'),
      condition: (seen) => seen.includes('ErrImageNeverPull'),
    });
    expect(await kubectl.run('describe', 'pod', 'no-image')).toContain('berth.test/nowhere:1');
  });

  test('a failing liveness probe restarts the container', async () => {
    // On a busy machine responses and starts can be slow. Only the missing file must fail a probe.
    const often = { periodSeconds: 1, timeoutSeconds: 10 };
    const livenessProbe = { httpGet: { path: '/healthz', port: 8080 }, ...often, failureThreshold: 1 };
    const startupProbe = { tcpSocket: { port: 8080 }, ...often, failureThreshold: 30 };
    const volumeMounts = [{ name: 'pages', mountPath: '/tmp/www' }];
    const volumes = [{ name: 'pages', hostPath: { path: hostDirectory, type: 'Directory' } }];
    await kubectl.apply(singlePod('alive', { livenessProbe, startupProbe, volumeMounts }, { volumes }));
    await kubectl.run('wait', 'pod/alive', '--for=condition=Ready', '--timeout=30s');
    // Remove the file from outside, because an exec could be killed by the restart that it causes.
    rmSync(join(hostDirectory, 'healthz'));
    await until({
      what: 'one restart is counted',
      withinMs,
      poll: () => podOf('alive'),
      condition: ({ status }) => status?.containerStatuses?.[0]?.restartCount === 1,
    });
    await kubectl.run('wait', 'pod/alive', '--for=condition=Ready', '--timeout=30s');
    const unhealthy = 'involvedObject.name=alive,reason=Unhealthy';
    await until({
      what: 'an event names the probe',
      withinMs,
      poll: () => kubectl.run('get', 'events', '--field-selector', unhealthy, '-o', 'jsonpath={.items[*].message}'),
      condition: (output) => output.includes('Liveness probe failed'),
    });
  });

  test('a container gets SIGTERM, can shut down gracefully, and is killed after its grace period', async () => {
    await kubectl.apply(
      // This pod exits on SIGTERM. The long grace period allows for a busy machine.
      singlePod('polite', {}, { terminationGracePeriodSeconds: 30 }),
      singlePod(
        'stubborn',
        { command: ['sh', '-c', "trap '' TERM; while :; do sleep 0.2; done"] },
        { terminationGracePeriodSeconds: 1 },
      ),
    );
    await kubectl.run('wait', 'pod/polite', 'pod/stubborn', '--for=condition=Ready', '--timeout=30s');
    await using goodbye = kubectl.start('logs', '--follow', 'polite');
    await until({
      what: 'the log is followed',
      withinMs,
      poll: () => goodbye.stdout,
      condition: (seen) => seen.includes('serving'),
    });
    await kubectl.run('delete', 'pod', 'polite', 'stubborn', '--timeout=20s');
    await goodbye.ended();
    expect(goodbye.stdout).toContain('asked to stop');
  });
}
