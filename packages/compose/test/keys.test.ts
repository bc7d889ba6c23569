import type { PodSpec } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { templateOf, type Workload } from '../src/index.ts';

/** The workload of a service named web. `rest` is added at the top level of the file. */
function workloadOf(lines: string, rest = '') {
  const { errors, stack } = convert(`services: {web: {image: a, ${lines}}}\n${rest}`);
  expect(errors).toEqual([]);
  return stack.services[0]?.workload;
}

function podOf(lines: string, rest = ''): PodSpec | undefined {
  return templateOf(workloadOf(lines, rest) as Workload).spec;
}

test.each<[string, object]>([
  ['working_dir: /srv', { workingDir: '/srv' }],
  ['stdin_open: true', { stdin: true }],
  ['tty: true', { tty: true }],
  ['pull_policy: always', { imagePullPolicy: 'Always' }],
  ['pull_policy: never', { imagePullPolicy: 'Never' }],
  ['pull_policy: missing', { imagePullPolicy: 'IfNotPresent' }],
  ['post_start: [{command: warm up}]', { lifecycle: { postStart: { exec: { command: ['warm', 'up'] } } } }],
  ['pre_stop: [{command: [drain]}]', { lifecycle: { preStop: { exec: { command: ['drain'] } } } }],
  ['stop_signal: quit', { lifecycle: { stopSignal: 'SIGQUIT' } }],
  ['stop_signal: "10"', { lifecycle: { stopSignal: 'SIGUSR1' } }],
  ['expose: ["7-9"]', { ports: [{ containerPort: 7 }, { containerPort: 8 }, { containerPort: 9 }] }],
  ['ports: [{target: 80, published: 8080, mode: host}]', { ports: [{ containerPort: 80, hostPort: 8080 }] }],
  ['mem_reservation: 1.5g', { resources: { requests: { memory: '1536Mi' } } }],
  ['healthcheck: {test: [CMD, ask, me]}', { livenessProbe: { exec: { command: ['ask', 'me'] } } }],
  ['healthcheck: {test: [CMD-SHELL, ask me]}', { livenessProbe: { exec: { command: ['/bin/sh', '-c', 'ask me'] } } }],
])('%s reaches the container', (lines, expected) => {
  expect(podOf(lines)?.containers[0]).toMatchObject(expected);
});

test.each<[string, object | undefined]>([
  ['privileged: true', { privileged: true }],
  ['read_only: true', { readOnlyRootFilesystem: true }],
  ['privileged: false, read_only: false', undefined],
  ['cap_add: [cap_net_admin, NET_ADMIN, chown]', { capabilities: { add: ['NET_ADMIN', 'CHOWN'] } }],
  ['cap_drop: [all]', { capabilities: { drop: ['ALL'] } }],
  ['security_opt: [no-new-privileges]', { allowPrivilegeEscalation: false }],
  ['security_opt: ["no-new-privileges:false"]', undefined],
  ['security_opt: ["seccomp:unconfined"]', { seccompProfile: { type: 'Unconfined' } }],
  ['security_opt: ["apparmor=unconfined"]', { appArmorProfile: { type: 'Unconfined' } }],
  ['security_opt: ["label:disable"]', { seLinuxOptions: { type: 'spc_t' } }],
  ['security_opt: ["label:type:web_t", "label:level:s0:c1"]', { seLinuxOptions: { type: 'web_t', level: 's0:c1' } }],
])('%s changes exactly this privilege', (lines, expected) => {
  expect(podOf(lines)?.containers[0]?.securityContext).toEqual(expected);
});

test.each<[string, object]>([
  ['hostname: box', { hostname: 'box' }],
  [
    'extra_hosts: ["a:192.0.2.1", "b:192.0.2.2", "c:192.0.2.1"]',
    {
      hostAliases: [
        { ip: '192.0.2.1', hostnames: ['a', 'c'] },
        { ip: '192.0.2.2', hostnames: ['b'] },
      ],
    },
  ],
  ['network_mode: host', { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' }],
  ['ipc: host', { hostIPC: true }],
  ['pid: host', { hostPID: true }],
  ['dns: [192.0.2.1, 192.0.2.2]', { dnsConfig: { nameservers: ['192.0.2.1', '192.0.2.2'] } }],
  ['dns_search: [a.example, .]', { dnsConfig: { searches: ['a.example'] } }],
  ['dns_opt: ["ndots:2", rotate]', { dnsConfig: { options: [{ name: 'ndots', value: '2' }, { name: 'rotate' }] } }],
  ['group_add: [root, "44"]', { securityContext: { supplementalGroups: [0, 44] } }],
  [
    'sysctls: {net.ipv4.tcp_syncookies: 0}',
    { securityContext: { sysctls: [{ name: 'net.ipv4.tcp_syncookies', value: '0' }] } },
  ],
  ['', { terminationGracePeriodSeconds: 10, automountServiceAccountToken: false, enableServiceLinks: false }],
])('{%s} reaches the pod', (lines, expected) => {
  expect(podOf(lines)).toMatchObject(expected);
});

test.each([
  ['0s', 0],
  ['2000000000ns', 2],
  ['2000000us', 2],
  ['2001ms', 3],
  ['2m', 120],
  ['2h', 7_200],
  ['2d', 172_800],
  ['1h1m1.5s', 3_662],
])('a duration of %s is rounded up to %i seconds', (time, seconds) => {
  expect(podOf(`stop_grace_period: ${time}`)?.terminationGracePeriodSeconds).toBe(seconds);
});

test.each([
  ['1000', '1000'],
  ['2048b', '2Ki'],
  ['2k', '2Ki'],
  ['2MB', '2Mi'],
  ['2GiB', '2Gi'],
  ['2t', '2048Gi'],
])('a size of %s is %s', (size, memory) => {
  expect(podOf(`mem_limit: ${size}`)?.containers[0]?.resources?.limits).toEqual({ memory });
});

describe.each([
  ['==', 'In'],
  ['!=', 'NotIn'],
])('a constraint with %s', (sign, operator) => {
  test.each([
    ['node.labels.disk', 'fast', 'disk', 'fast'],
    ['node.hostname', 'n1', 'kubernetes.io/hostname', 'n1'],
    ['node.platform.os', 'Linux', 'kubernetes.io/os', 'linux'],
    ['node.platform.arch', 'x86_64', 'kubernetes.io/arch', 'amd64'],
    ['node.platform.arch', 'aarch64', 'kubernetes.io/arch', 'arm64'],
  ])('on %s %s selects nodes by a label', (subject, written, key, value) => {
    const { affinity } = podOf(`deploy: {placement: {constraints: ["${subject} ${sign} ${written}"]}}`) ?? {};
    expect(affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms).toEqual([
      { matchExpressions: [{ key, operator, values: [value] }] },
    ]);
  });
});

test.each<[string, object, object]>([
  ['volumes: ["data:/m"]', {}, { persistentVolumeClaim: { claimName: 'data' } }],
  ['volumes: ["data:/m:ro"]', { readOnly: true }, { persistentVolumeClaim: { claimName: 'data' } }],
  [
    'volumes: [{type: volume, source: data, target: /m, volume: {subpath: part}}]',
    { subPath: 'part' },
    { persistentVolumeClaim: { claimName: 'data' } },
  ],
  ['volumes: ["/m"]', {}, { persistentVolumeClaim: { claimName: expect.stringMatching(/^web-m-/) } }],
  ['volumes: ["./site:/m:ro"]', { readOnly: true }, { hostPath: { path: '/srv/shop/site' } }],
  ['volumes: ["/mnt:/m:rslave"]', { mountPropagation: 'HostToContainer' }, { hostPath: { path: '/mnt' } }],
  ['volumes: ["/mnt:/m:rprivate"]', {}, { hostPath: { path: '/mnt' } }],
  ['volumes: ["/run/a.sock:/m"]', {}, { hostPath: { path: '/run/a.sock', type: 'Socket' } }],
  ['volumes: [{type: tmpfs, target: /m, tmpfs: {size: 1m}}]', {}, { emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } }],
  ['tmpfs: ["/m:mode=1777,size=2m"]', {}, { emptyDir: { medium: 'Memory', sizeLimit: '2Mi' } }],
  ['shm_size: 3m', { mountPath: '/dev/shm' }, { emptyDir: { medium: 'Memory', sizeLimit: '3Mi' } }],
  ['devices: ["/dev/sda:/m"]', {}, { hostPath: { path: '/dev/sda', type: 'BlockDevice' } }],
])('%s is mounted as specified', (lines, mount, source) => {
  const pod = podOf(lines, 'volumes: {data: {}}');
  const name = pod?.volumes?.[0]?.name;
  expect(pod?.containers[0]?.volumeMounts).toEqual([{ name, mountPath: '/m', ...mount }]);
  expect(pod?.volumes?.filter((volume) => volume.name !== 'node')).toEqual([{ name, ...source }]);
});

describe.each([
  ['replicas: 3', 'strategy'],
  ['mode: global', 'updateStrategy'],
])('an update of a service with %s', (deploy, field) => {
  test.each<[string, number | undefined, object]>([
    ['', 5, { maxUnavailable: 1 }],
    ['parallelism: 0, monitor: 0s', undefined, { maxUnavailable: '100%' }],
    ['parallelism: 2, order: start-first', 5, { maxSurge: 2, maxUnavailable: 0 }],
    ['delay: 20s, monitor: 10s', 20, { maxUnavailable: 1 }],
    ['delay: 10s, monitor: 20s', 20, { maxUnavailable: 1 }],
  ])('uses the update settings {%s}', (update, minReadySeconds, rollingUpdate) => {
    const spec = workloadOf(`deploy: {${deploy}, update_config: {${update}}}`)?.spec;
    expect({ minReadySeconds: undefined, ...spec }).toMatchObject({ minReadySeconds, [field]: { rollingUpdate } });
  });
});

test.each([
  ['test: "true"', undefined],
  ['test: "true", disable: true', 5],
  ['test: [NONE]', 5],
])('a new replica with the health check {%s} is watched for %s seconds', (check, minReadySeconds) => {
  const spec = workloadOf(`restart: always, healthcheck: {${check}}`)?.spec;
  expect({ minReadySeconds: undefined, ...spec }).toMatchObject({ minReadySeconds });
});

test.each([
  ['ports: ["80:80"]', 5],
  ['expose: [80]', 5],
  ['x-berth-host: {host: a.test, port: 80}, deploy: {update_config: {order: stop-first}}', 5],
  ['expose: [80], deploy: {update_config: {monitor: 0s}}', undefined],
])('a healthy replica with %s is watched for %s seconds', (keys, minReadySeconds) => {
  const spec = workloadOf(`restart: always, healthcheck: {test: "true"}, ${keys}`)?.spec;
  expect({ minReadySeconds: undefined, ...spec }).toMatchObject({ minReadySeconds });
});

test.each(['configs', 'secrets'])('a file in %s is limited to 1 MiB', (section) => {
  const errorsAt = (bytes: number) =>
    convert({
      'compose.yaml': `services: {web: {image: a}}\n${section}: {large: {file: large}}`,
      large: 'x'.repeat(bytes),
    }).errors;
  expect(errorsAt(2 ** 20)).toEqual([]);
  expect(errorsAt(2 ** 20 + 1)).toEqual([expect.stringContaining('the limit is 1048576')]);
});

test.each<[string, readonly string[]]>([
  ['dockerfile: Other', ['--file=app/Other']],
  ['dockerfile_inline: FROM a', ['--file=-']],
  ['tags: [b, c]', ['--tag=b', '--tag=c']],
  ['target: last', ['--target=last']],
  ['network: host', ['--network=host']],
  ['shm_size: 1g', ['--shm-size=1g']],
  ['provenance: mode=max', ['--provenance=mode=max']],
  ['sbom: true', ['--sbom=true']],
  ['args: [A=1, EMPTY=, SET, UNSET]', ['--build-arg=A=1', '--build-arg=EMPTY=', '--build-arg=SET=outside']],
  ['labels: {a: b}', ['--label=a=b']],
  [
    'additional_contexts: {a: ./lib, b: "docker-image://base"}',
    ['--build-context=a=lib', '--build-context=b=docker-image://base'],
  ],
  ['extra_hosts: ["a:192.0.2.1"]', ['--add-host=a:192.0.2.1']],
  ['ssh: [default, mine=/key]', ['--ssh=default', '--ssh=mine=/key']],
  ['cache_from: [b], cache_to: [c]', ['--cache-from=b', '--cache-to=c']],
  ['entitlements: [network.host]', ['--allow=network.host']],
  ['platforms: [linux/arm64]', ['--platform=linux/arm64']],
  ['ulimits: {nproc: 5, nofile: {soft: 1, hard: 2}}', ['--ulimit=nproc=5', '--ulimit=nofile=1:2']],
  [
    'secrets: [one, {source: two, target: other}]',
    ['--secret=id=one,src=one.txt', '--secret=id=other,env=BUILD_SECRET_SET'],
  ],
  ['no_cache: true, pull: false', ['--no-cache']],
  ['no_cache: false, pull: true', ['--pull']],
])('%s is passed to the builder', (lines, expected) => {
  const secrets = 'secrets: {one: {file: one.txt}, two: {environment: SET}}';
  const { errors, stack } = convert(
    { 'compose.yaml': `services: {web: {build: {context: ./app, ${lines}}}}\n${secrets}`, 'one.txt': '1' },
    { variables: { SET: 'outside' } },
  );
  expect(errors).toEqual([]);
  expect(stack.builds[0]?.args.toSorted()).toEqual(['--tag=shop-web', ...expected].toSorted());
});

test.each([
  ['configs', 'ConfigMap', 'x'],
  ['secrets', 'Secret', 'x'],
  ['volumes', 'PersistentVolumeClaim', 'x:/m'],
])(
  'external %s are not created, and must exist under their external names if a service uses them',
  (section, kind, use) => {
    for (const [external, name] of [
      ['external: true', 'x'],
      ['external: true, name: outside', 'outside'],
      ['external: {name: outside}', 'outside'],
    ]) {
      const members = `${section}: {x: {${external}}, unused: {external: true}}`;
      const { stack } = convert(`services: {web: {image: a, ${section}: ["${use}"]}}\n${members}`);
      expect(stack.expected).toMatchObject([{ kind, name, path: `${section}.x` }]);
      expect(stack.shared.filter((object) => object.kind === kind)).toEqual([]);
    }
  },
);

test.each(['restart: "on-failure:0"', 'deploy: {restart_policy: {condition: on-failure, max_attempts: 0}}'])(
  '%s allows unlimited retries, as in Docker',
  (lines) => {
    expect(workloadOf(lines)).toEqual(workloadOf('restart: on-failure'));
  },
);

test.each([
  ['deploy: {restart_policy: {condition: unless-stopped}}', 'deploy: {restart_policy: {condition: any}}'],
  ['deploy: {restart_policy: {condition: always}}', 'deploy: {restart_policy: {condition: any}}'],
  ['deploy: {restart_policy: {condition: "no"}}', 'deploy: {restart_policy: {condition: none}}'],
])('%s is the same as %s', (lines, same) => {
  expect(workloadOf(lines)).toEqual(workloadOf(same));
});
