import type { Container, Pod, PodSpec } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { PodWorkerState } from '../../src/pod/pod-worker-state.ts';
import { configHash } from '../../src/pod-model/config-hash.ts';
import { label } from '../../src/pod-model/container-identity.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { podSituation, specifiedContainers } from '../../src/pod-model/pod-situation.ts';
import type { RunState } from '../../src/pod-model/pod-worker-state-view.ts';
import { containerProgress, isReady } from '../../src/pod-plan/container-progress.ts';
import { nextRestartCount, reusableSandbox } from '../../src/pod-plan/in-place-restart.ts';
import { podRestarts } from '../../src/pod-plan/restart-decision.ts';
import { aPod } from '../support/fake-node.ts';

/** How a container differs from one that has just exited with 1, in a running sandbox. */
interface Run {
  readonly state?: object;
  readonly identity?: object;
  readonly record?: Partial<ObservedContainer>;
  readonly memory?: Partial<RunState>;
}

/** The container `web` and its pod. */
interface Given extends Run {
  readonly list?: 'initContainers' | 'ephemeralContainers';
  readonly container?: Partial<Container>;
  readonly spec?: Partial<PodSpec>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly metadata?: Pod['metadata'];
  readonly status?: Pod['status'];
  readonly sandbox?: object | null;
  /** Further runs, by the name of their container. */
  readonly others?: Readonly<Record<string, Run>>;
}

const named = (name: string) => ({ name, image: name });

function observed(name: string, role: string, { identity, record, state }: Run) {
  const hash = configHash(named(name));
  return {
    id: name,
    name,
    labels: {},
    limits: { cpuShares: 2, cpuQuotaMicros: 0, memoryBytes: 0 },
    state: { kind: 'exited', exitCode: 1, startError: '', startedAtMs: 10, finishedAtMs: 20, ...state },
    identity: { role, container: name, attempt: 0, sandboxId: 's', hash, backoffSeconds: 0, ...identity },
    removed: false,
    isStopped: false,
    ...record,
  } as ObservedContainer;
}

function decide(parts: readonly Given[]) {
  const given: Given = Object.assign({}, ...parts);
  const { annotations = {}, list = 'containers', metadata, others, sandbox, spec, status = {} } = given;
  const own = [{ ...named('web'), ...given.container }, ...(spec?.[list] ?? [])];
  const pod = { ...aPod({ containers: [named('main')], ...spec, [list]: own }, { annotations, ...metadata }), status };
  const containers = specifiedContainers(pod);
  const specified = (name: string) => containers.find((each) => each.spec.name === name) ?? expect.unreachable();
  const runs = [['web', given] as const, ...Object.entries(others ?? {})];
  const all = runs.map(([name, run]) => observed(name, specified(name).role, run));
  if (sandbox !== null) all.push({ ...observed('s', 'sandbox', running), ...sandbox });
  const memory = new PodWorkerState();
  memory.sawAttempt('web', all[0]?.identity.attempt ?? 0);
  memory.changeRun('web', given.memory ?? {});
  const situation = podSituation('u1', { kind: 'assigned', pod }, all, memory, { nowMs: 0, wallMs: 0 });
  const [web, restarts] = [specified('web'), podRestarts(situation, pod, containers)];
  return { pod, progress: containerProgress(situation, pod, web, restarts), restarts, situation, web };
}

function outcome(parts: readonly Given[]): string {
  const { progress } = decide(parts);
  if (progress.kind === 'finished') return progress.succeeded ? 'succeeded' : 'failed';
  if (progress.kind !== 'waiting') return progress.kind;
  const how = progress.isPodRestart ? 'restarted with its pod' : progress.inPlace ? 'started again' : 'replaced';
  return `${how} ${progress.isRequested ? 'on request' : `in ${progress.dueMs} ms`}`;
}

const running = { state: { kind: 'running' } };
const created = { state: { kind: 'created' } };
const success = { state: { exitCode: 0 } };
const stopped = { record: { isStopped: true } };
const removed = { record: { removed: true } };
const crashing = { identity: { backoffSeconds: 40 } };
const crashingInPlace = { record: { name: 'web_0.3.400.5.1' } };
const never = { spec: { restartPolicy: 'Never' } };
const onFailure = { spec: { restartPolicy: 'OnFailure' } };
const init: Given = { list: 'initContainers' };
const sidecar = { ...init, container: { restartPolicy: 'Always' } };
const debug: Given = { list: 'ephemeralContainers' };
const docker = { annotations: { 'docker.berth.dev/behavior': 'true' } };
const requested = { annotations: { ...docker.annotations, 'docker.berth.dev/restart-to': 'web=3' } };
const oneShot = { ...success, annotations: { 'restart.berth.dev/web': 'OnFailure' } };
const job = { ...docker, ...onFailure, ...success };
const deleted = { metadata: { deletionTimestamp: 'now' } };
const ended = { status: { phase: 'Succeeded' } };
const newSandbox = { sandbox: { id: 'new' } };
const restartedSandbox = { sandbox: { state: { kind: 'running', startedAtMs: 30 } } };
const exitedSandbox = { sandbox: { state: { kind: 'exited', startedAtMs: 30 } } };
const rule = (action: string, operator = 'In') => ({ action, exitCodes: { operator, values: [1] } });
const rules = (...restartPolicyRules: ReturnType<typeof rule>[]) => ({ container: { restartPolicyRules } });
const restartsAll = rules(rule('RestartAllContainers'));
const resized = {
  container: {
    resources: { limits: { memory: '1Gi' } },
    resizePolicy: [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }],
  },
};

test.each<[string, string, ...Given[]]>([
  ['a container that succeeds', 'replaced in 0 ms', success],
  ['a crashing container', 'replaced in 40000 ms', crashing],
  ['a crashing container whose sandbox was lost', 'replaced in 10000 ms', crashing, newSandbox],
  ['a crashing container that was removed', 'replaced in 0 ms', crashing, removed],
  ['a stopped container', 'replaced in 1000 ms', stopped],
  ['a container that has not started', 'created', created],
  ['a container that was removed before its start', 'absent', created, removed],
  ['a failure under Never', 'failed', never],
  ['a failed start with exit code 0', 'failed', never, { state: { exitCode: 0, startError: 'no such file' } }],
  ['a failure under OnFailure', 'replaced in 0 ms', onFailure],
  ['a stop with exit code 0 under OnFailure', 'succeeded', onFailure, success, stopped],
  ['an ephemeral container', 'failed', debug],
  ['a sidecar that succeeds', 'replaced in 0 ms', sidecar, success],
  ['an init container that succeeds', 'succeeded', init, success],
  ['an init container of an earlier sandbox', 'absent', init, success, newSandbox],
  ['an init container that still runs there', 'running', init, running, newSandbox],
  ['an init container without a sandbox', 'succeeded', init, success, { sandbox: null }],
  ['an init container whose sandbox was restarted externally', 'succeeded', init, success, restartedSandbox],
  ['an exit that matches two rules', 'replaced in 0 ms', never, rules(rule('Restart'), rule('RestartAllContainers'))],
  ['an exit that matches no rule', 'failed', never, rules(rule('Restart', 'NotIn'))],
  ['a container that is done on success', 'succeeded', oneShot],
  ['such a container after a stop', 'replaced in 1000 ms', oneShot, stopped],
  ['such a container after a reboot', 'replaced in 0 ms', oneShot, newSandbox],
])('%s: %s', (_what, expected, ...given) => {
  expect(outcome(given)).toBe(expected);
});

describe('in a pod that behaves as in Docker', () => {
  test.each<[string, string, ...Given[]]>([
    ['a crashing container', 'started again in 800 ms', crashingInPlace],
    ['one that ran for 10 s', 'started again in 100 ms', crashingInPlace, { state: { finishedAtMs: 10_010 } }],
    ['one whose sandbox runs again', 'started again in 100 ms', crashingInPlace, restartedSandbox],
    ['one whose sandbox has exited again', 'started again in 800 ms', crashingInPlace, exitedSandbox],
    ['an init container', 'replaced in 0 ms', init],
    ['a removed container', 'replaced in 0 ms', removed],
    ['a container that never ran', 'replaced in 0 ms', { state: { startedAtMs: undefined } }],
    ['a container that could not be started again', 'replaced in 0 ms', { memory: { restart: 'failed' } }],
    ['a container of an earlier sandbox', 'replaced in 0 ms', newSandbox],
    ['a container of a removed sandbox', 'replaced in 0 ms', { sandbox: removed.record }],
    ['a container with a new image', 'replaced in 0 ms', { container: { image: 'new' } }],
    ['a container that restarts for a resize', 'replaced in 0 ms', resized],
    ['a job', 'succeeded', job],
    ['a stopped job', 'started again in 1000 ms', job, stopped],
    ['a job during a shutdown', 'started again in 100 ms', job, exitedSandbox],
    ['a job after a reboot', 'started again in 100 ms', job, restartedSandbox],
    ['a completed job after a reboot', 'succeeded', job, ended, exitedSandbox],
    ['a deleted job', 'succeeded', job, deleted, stopped],
    ['a request', 'started again on request', requested],
    ['a request for a removed container', 'replaced on request', requested, removed],
    ['a request that was met', 'started again in 100 ms', requested, { identity: { attempt: 3 } }],
    ['a request for an init container', 'succeeded', requested, init, success],
    ['a request for a job', 'succeeded', job, requested],
    ['a request in a deleted pod', 'started again in 100 ms', requested, deleted],
  ])('%s: %s', (_what, expected, ...given) => {
    expect(outcome([docker, ...given])).toBe(expected);
  });

  test('only a repeated crash is reported as a backoff', () => {
    const found = [{}, crashingInPlace].map((given) => decide([docker, given]).progress);
    expect(found).toMatchObject([{ delaySeconds: 0 }, { delaySeconds: 0.8 }]);
  });

  test('one restart meets a request, and the first start is no restart', () => {
    const found = [-1, 0, 3].map((attempt) => decide([requested, { identity: { attempt } }]));
    expect(found.map(({ pod, situation, web }) => nextRestartCount(situation, pod, web))).toEqual([0, 3, 4]);
  });

  test('the sandbox is kept, unless it was removed or init containers must run again', () => {
    const found = [[docker], [docker, init], [docker, { sandbox: removed.record }], []].map(decide);
    expect(found.map(({ pod, situation }) => reusableSandbox(situation, pod)?.id ?? '')).toEqual(['s', '', '', '']);
  });
});

describe('RestartAllContainers', () => {
  const exit = (finishedAtMs: number, exitCode = 0) => ({ state: { finishedAtMs, exitCode } });
  const restarted = { record: { labels: { [label.podRestarts]: '1' } } };
  const inSidecar = {
    ...init,
    container: { ...sidecar.container, ...restartsAll.container },
    spec: {
      ...never.spec,
      initContainers: [named('setup')],
      containers: [named('main'), { ...named('second'), restartPolicy: 'OnFailure' }],
      ephemeralContainers: [named('shell')],
    },
  };

  test.each<[string, number, Given]>([
    ['an init container has succeeded', 1, { others: { setup: exit(15) } }],
    ['an init container has failed', 0, { others: { setup: exit(15, 1) } }],
    ['one of two containers has failed', 1, { others: { setup: exit(12), main: exit(15, 1) } }],
    ['all containers have finished', 0, { others: { main: exit(15), second: exit(15) } }],
    ['the last container exits at the same time', 1, { others: { main: exit(15), second: exit(20) } }],
    ['the last container will be restarted', 1, { others: { main: exit(15), second: exit(15, 1) } }],
    ['the pod is deleted', 0, deleted],
    ['the pod has ended', 0, ended],
    ['the restart has created a container', 1, { others: { main: { ...running, ...restarted } } }],
    ['it has caused a restart before', 2, { ...restarted, identity: { attempt: 1 }, others: { web: {} } }],
  ])('if a sidecar fails when %s, the pod has %i restarts', (_when, count, given) => {
    expect(decide([inSidecar, given]).restarts.count).toBe(count);
  });

  test('an ephemeral container that starts during a restart does not end its backoff', () => {
    const others = { shell: { ...running, ...restarted } };
    expect(outcome([inSidecar, crashing, { others }])).toBe('restarted with its pod in 40000 ms');
  });

  const caused = {
    spec: { containers: [{ ...named('main'), ...restartsAll.container }] },
    others: { main: { ...exit(15, 1), ...crashing } },
  };

  test('all containers wait for the first exit, and only a matching exit increases a backoff', () => {
    expect(decide([caused]).progress).toMatchObject({ dueMs: 40_000, backoffSeconds: 0 });
    expect(decide([caused, restartsAll]).progress).toMatchObject({ dueMs: 40_000, backoffSeconds: 10 });
  });

  test('ephemeral containers are not restarted', () => {
    expect(outcome([caused, debug])).toBe('failed');
  });
});

const hooked = { ...running, container: { lifecycle: { postStart: {} } } };
const probed = { ...running, container: { startupProbe: {}, readinessProbe: {} } };

test.each<[string, boolean, ...Given[]]>([
  ['runs', true, running],
  ['has crashed', false],
  ['is about to restart on request', false, running, requested],
  ['runs its hook', false, hooked],
  ['has run its hook', true, hooked, { memory: { postStart: 'done' } }],
  ['passes only its startup probe', false, probed, { memory: { startup: true } }],
  ['passes only its readiness probe', false, probed, { memory: { readiness: true } }],
  ['passes both probes', true, probed, { memory: { startup: true, readiness: true } }],
  ['is done on success', true, oneShot],
  ['has completed a job', false, job],
  ['has ended a debugging session', false, debug, success],
])('a container that %s is ready: %s', (_what, expected, ...given) => {
  const { pod, progress, web } = decide(given);
  expect(isReady(pod, web, progress)).toBe(expected);
});
