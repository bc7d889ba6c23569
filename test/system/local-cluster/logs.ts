import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { singlePod } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { exitingOnSigterm } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'logs';
const withinMs = 20_000;

/**
 * Writes a line on USR1 and exits on USR2, so that the test controls the pace. Signals are used because an exec that
 * makes the container exit could be killed with it.
 */
const scribe = [
  "trap 'n=$((n+1)); echo line $n' USR1",
  "trap 'echo the end; exit 0' USR2",
  'n=0',
  'echo ready',
  'while :; do sleep 0.05; done',
].join('; ');

export function logs(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);

  test('logs --follow shows every line as it is written and exits with the container', async () => {
    await kubectl.apply(singlePod('scribe', { command: [...exitingOnSigterm(scribe)] }, { restartPolicy: 'Never' }));
    await kubectl.run('wait', 'pod/scribe', '--for=condition=Ready', '--timeout=30s');
    const signal = await signalsTo(cluster, 'scribe');
    await using following = kubectl.start('logs', '--follow', 'scribe');
    const arrival = (line: string): Promise<string> =>
      until({
        what: `"${line}" arrives`,
        withinMs,
        poll: () => following.stdout,
        condition: (seen) => seen.includes(line),
      });
    await arrival('ready');
    for (const line of ['line 1', 'line 2', 'line 3']) {
      await signal('USR1');
      await arrival(line);
    }
    await signal('USR2');
    expect(await following.ended()).toBe(0);
    expect(following.stdout).toBe('ready\nline 1\nline 2\nline 3\nthe end\n');
  });

  test('--tail, --timestamps, --since and --limit-bytes select lines of a terminated pod', async () => {
    await kubectl.run('wait', 'pod/scribe', '--for=jsonpath={.status.phase}=Succeeded', '--timeout=30s');
    expect(await kubectl.run('logs', 'scribe', '--tail=2')).toBe('line 3\nthe end\n');
    expect(await kubectl.run('logs', 'scribe', '--timestamps', '--tail=1')).toMatch(
      /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z the end\n$/,
    );
    expect(await kubectl.run('logs', 'scribe', '--since=1h')).toContain('ready\n');
    expect(await kubectl.run('logs', 'scribe', '--limit-bytes=5')).toBe('ready');
  });

  test('--previous shows the run before the last restart', async () => {
    const once =
      'if [ -e /work/ran ]; then echo second run; sleep 3600 & wait; fi; touch /work/ran; echo first run; exit 1';
    const volume = { volumeMounts: [{ name: 'work', mountPath: '/work' }] };
    await kubectl.apply(
      singlePod(
        'again',
        { command: [...exitingOnSigterm(once)], ...volume },
        { volumes: [{ name: 'work', emptyDir: {} }] },
      ),
    );
    await until({
      what: 'the second run writes',
      withinMs,
      poll: () => kubectl.run('logs', 'again'),
      condition: (seen) => seen === 'second run\n',
    });
    expect(await kubectl.run('logs', 'again', '--previous')).toBe('first run\n');
  });

  test('a request for logs that do not exist fails with an error message', async () => {
    expect(await kubectl.rejected('logs', 'nobody')).toContain('pods "nobody" not found');
    expect(await kubectl.rejected('logs', 'again', '-c', 'other')).toMatch(
      /container other is not valid for pod again/,
    );
    expect(await kubectl.rejected('logs', 'scribe', '--previous')).toMatch(
      /previous terminated container "main" in pod "scribe" not found/,
    );
  });
}

/** Sends signals to a pod's only container through the Docker Engine. */
async function signalsTo(cluster: Cluster, pod: string): Promise<(signal: string) => Promise<string>> {
  const kubectl = cluster.kubectl.in(namespace);
  const id = await kubectl.run('get', 'pod', pod, '-o', 'jsonpath={.status.containerStatuses[0].containerID}');
  const engine = cluster.engineOf(await kubectl.run('get', 'pod', pod, '-o', 'jsonpath={.spec.nodeName}'));
  return (signal) => engine.run('kill', '--signal', signal, id.replace('docker://', ''));
}
