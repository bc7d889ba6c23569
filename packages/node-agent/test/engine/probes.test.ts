// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { untilResult } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HostHealthChecker } from '../../src/probe/health-check.ts';
import { EngineNode, engine, testImage, untilTerminated } from '../support/engine-node.ts';
import { whoServer } from '../support/pod-program.ts';

let node: EngineNode;

beforeAll(async () => {
  node = await EngineNode.open();
  node.server.synced();
});
afterAll(() => node[Symbol.asyncDispose]());

function web(name: string) {
  return node.server.statusOf(name)?.containerStatuses?.[0];
}

test.concurrent('readiness follows HTTP, TCP and exec probes without a restart', async () => {
  const container = (name: string, readinessProbe: object) => ({
    name,
    image: testImage,
    command: name === 'http' ? whoServer : untilTerminated(),
    readinessProbe,
  });
  const containers = [
    container('http', { httpGet: { path: '/cgi-bin/who', port: 8080 }, periodSeconds: 1 }),
    container('tcp', { tcpSocket: { port: 8080 }, periodSeconds: 1 }),
    container('exec', { exec: { command: ['test', '-e', '/tmp/ready'] }, periodSeconds: 1, failureThreshold: 1 }),
  ];
  const pod = node.pod('ready', {}, { containers });
  node.server.assign(pod);
  const readiness = () => node.server.statusOf('ready')?.containerStatuses?.map(({ ready }) => ready);
  await node.server.until('the first two are ready', () => readiness()?.join() === 'true,true,false');
  expect(node.server.statusOf('ready')?.conditions?.find(({ type }) => type === 'Ready')).toMatchObject({
    status: 'False',
    reason: 'ContainersNotReady',
    message: 'containers with unready status: [exec]',
  });
  await node.server.until('the third one has failed its probe', () =>
    node.server.events.some(({ reason, fieldPath }) => reason === 'Unhealthy' && fieldPath === 'spec.containers{exec}'),
  );
  await node.exec('ready', ['touch', '/tmp/ready'], 'exec');
  await node.server.until('all are ready', () => readiness()?.join() === 'true,true,true');
  await node.exec('ready', ['rm', '/tmp/ready'], 'exec');
  await node.server.until('it is not any more', () => readiness()?.join() === 'true,true,false');
  expect(node.server.statusOf('ready')?.containerStatuses?.map(({ restartCount }) => restartCount)).toEqual([0, 0, 0]);
  await node.delete(pod);
});

test.concurrent('a container whose liveness probe fails is restarted, but not before its startup probe has succeeded', async () => {
  // Changed from outside: a command in the container could be ended by the restart that it causes.
  const signs = `${node.directory}/signs`;
  mkdirSync(signs);
  const probe = (file: string, failureThreshold: number) => ({
    exec: { command: ['test', '-e', `/signs/${file}`] },
    periodSeconds: 1,
    timeoutSeconds: 60,
    failureThreshold,
  });
  const container = {
    command: untilTerminated(),
    livenessProbe: probe('alive', 1),
    startupProbe: probe('started', 60),
    volumeMounts: [{ name: 'signs', mountPath: '/signs' }],
  };
  const pod = node.pod('alive', container, { volumes: [{ name: 'signs', hostPath: { path: signs } }] });
  node.server.assign(pod);
  await node.server.until(
    'the startup probe has failed twice',
    () => node.server.events.filter(({ message }) => message.startsWith('Startup probe failed')).length >= 2,
  );
  expect(web('alive')).toMatchObject({ started: false, ready: false, restartCount: 0 });
  for (const file of ['alive', 'started']) writeFileSync(`${signs}/${file}`, '');
  await node.server.until('it has started', () => web('alive')?.started);
  for (const file of ['started', 'alive']) rmSync(`${signs}/${file}`);
  await node.server.until('it was restarted', () => web('alive')?.restartCount === 1);
  expect(node.server.events.find(({ reason, podName }) => reason === 'Killing' && podName === 'alive')?.message).toBe(
    'Container web failed liveness probe, will be restarted',
  );
  await node.delete(pod);
});

test.concurrent('a hanging exec probe fails and its process is killed', async () => {
  const readinessProbe = {
    exec: { command: ['sleep', '4711'] },
    periodSeconds: 1,
    timeoutSeconds: 1,
    failureThreshold: 1,
  };
  const pod = node.pod('hangs', { command: untilTerminated(), readinessProbe });
  node.server.assign(pod);
  const failures = () =>
    node.server.events.filter(({ message, podName }) => podName === 'hangs' && message.includes('timed out after 1s'));
  await node.server.until('it has failed, and again', () => failures().length > 1);
  const sleepers = async () => {
    const processes = await node
      .exec('hangs', ['sh', '-c', 'cat /proc/[0-9]*/cmdline | tr "\\0" " "'])
      .catch((error: Error) => error.message);
    return processes.split('sleep 4711').length - 1;
  };
  // A new probe may overlap one that is being killed. If they leaked, their number would keep growing.
  await untilResult(sleepers, (count) => count <= 1);
  await node.delete(pod);
});

test.concurrent('postStart and preStop hooks run, and the stop signal follows', async () => {
  const lifecycle = {
    postStart: { exec: { command: ['sh', '-c', 'echo started >> /shared/story'] } },
    preStop: { exec: { command: ['sh', '-c', 'echo stopping >> /shared/story'] } },
  };
  const volumes = [{ name: 'shared', hostPath: { path: `${node.directory}/story` } }];
  const pod = await node.run(
    node.pod(
      'hooked',
      {
        command: [
          '/bin/sh',
          '-c',
          "trap 'echo asked >> /shared/story; exit 0' TERM; while :; do sleep 3600 & wait $!; done",
        ],
        lifecycle,
        volumeMounts: [{ name: 'shared', mountPath: '/shared' }],
      },
      { volumes },
    ),
  );
  // Long enough for a hook on a busy host. A container that handles the signal exits at once.
  await node.delete(pod, 30);
  expect(readFileSync(`${node.directory}/story/story`, 'utf8')).toBe('started\nstopping\nasked\n');
});

/** Process 1 of this container reaps nothing, so whatever it inherits stays as a zombie with its exit status. */
async function containerWithoutReaper(name: string) {
  const pod = await node.run(node.pod(name, { command: ['sleep', '86400'] }, { terminationGracePeriodSeconds: 0 }));
  const containerId = node.containerId(name);
  async function leftovers(): Promise<readonly string[]> {
    const stats = await node.exec(name, ['sh', '-c', 'exec cat /proc/[0-9]*/stat']);
    const others = stats.split('\n').filter((line) => line !== '' && !/^1 |\(cat\)/.test(line));
    return others.map((line) => line.replace(/^\d+ \((.*)\) (\S) .* (\d+)$/, '$1 $2 $3'));
  }
  return { containerId, leftovers, pod, [Symbol.asyncDispose]: () => node.delete(pod, 0) };
}

test.concurrent('a command that times out leaves process 1 no child', async () => {
  await using container = await containerWithoutReaper('timeouts');
  for (const script of [
    'sleep 1000; sleep 1000; true',
    'sleep 1000 | cat | cat',
    'sleep 1000 & sleep 1000 & wait',
    'sleep 1000 & (sleep 1000; true); true',
    'echo "$(sleep 1000; true)"',
    'until false; do sleep 1000; done',
    'while :; do /bin/false; done',
    'trap "" TERM HUP INT; sh -c "sleep 1000; true"; true',
  ]) {
    const request = { command: ['sh', '-c', script], timeoutMs: 300, outputBytesMax: 100 };
    const result = await engine.exec(container.containerId, request);
    await (result.kind === 'timed-out' ? result.ended : expect.unreachable(script));
    expect(await container.leftovers(), script).toEqual([]);
  }
});

test.concurrent.for([
  ['an orphan', '(sh -c "$0" &); sleep 1000'],
  ['the child of a process that never reaps', 'sh -c "$0" & exec nc -l -p 9 -e true'],
])('%s ends by itself, and no further check starts until then', async ([what = '', script = '']) => {
  const name = what.replaceAll(' ', '-');
  await using container = await containerWithoutReaper(name);
  const checker = new HostHealthChecker(engine, realWorld);
  await node.exec(name, ['busybox', 'mkfifo', '/tmp/go']);
  const command = ['sh', '-c', `test -e /tmp/ran && exit; touch /tmp/ran; ${script}`, 'read line </tmp/go'];
  const target = { pod: container.pod, container: 'web', containerId: container.containerId, address: '' };
  const check = () => checker.check({ exec: { command } }, target, 1_000);
  expect(await check()).toMatchObject({ message: expect.stringContaining('timed out after') });
  expect(await check()).toMatchObject({ message: expect.stringContaining('cannot be ended safely') });
  await node.exec(name, ['sh', '-c', 'echo >/tmp/go; nc 127.0.0.1 9 </dev/null; true']);
  await untilResult(check, ({ ok }) => ok, 200);
  expect(await container.leftovers()).toEqual(['sh Z 0']);
});

test.concurrent('the command of a lost client gets SIGHUP, and leaves process 1 no child', async () => {
  await using container = await containerWithoutReaper('hangups');
  const script = `sh -c 'trap "touch /tmp/hup; exit" HUP; echo; read line </tmp/never'; sleep 1000 | cat`;
  await node.exec('hangups', ['busybox', 'mkfifo', '/tmp/never']);
  const streams = { stdin: false, stdout: true, stderr: true, tty: false };
  const command = await engine.openExec(container.containerId, { command: ['sh', '-c', script], ...streams });
  await command.output[Symbol.asyncIterator]().next();
  await command.abandon();
  await untilResult(container.leftovers, (left) => left.length === 0, 200);
  expect(await node.exec('hangups', ['ls', '/tmp'])).toContain('hup');
});
