import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { ContainerRunState } from '../../src/engine/container-record.ts';
import { PodWorkerState } from '../../src/pod/pod-worker-state.ts';
import { configHash } from '../../src/pod-model/config-hash.ts';
import type { ContainerIdentity } from '../../src/pod-model/container-identity.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { type PodGoal, podSituation } from '../../src/pod-model/pod-situation.ts';
import { planPod } from '../../src/pod-plan/pod-plan.ts';
import { aPod } from '../support/fake-node.ts';

const nowMs = 1_700_000_000_000;
const running: ContainerRunState = { kind: 'running', pid: 1, startedAtMs: nowMs - 1000 };
const created: ContainerRunState = { kind: 'created' };
const web = { name: 'web', image: 'web' };

function observed(id: string, identity: ContainerIdentity, state: ContainerRunState): ObservedContainer {
  return {
    id,
    name: id,
    labels: {},
    image: 'web',
    imageId: 'i',
    createdAtMs: 0,
    stopSignal: 'SIGTERM',
    limits: { cpuShares: 2, cpuQuotaMicros: 0, memoryBytes: 0 },
    state,
    identity,
    removed: false,
    isStopped: false,
  };
}

const pod = { uid: 'u1', namespace: 'default', pod: 'web-1' };

function sandbox(id: string, state: ContainerRunState, attempt = 0): ObservedContainer {
  return observed(
    id,
    { ...pod, role: 'sandbox', attempt, podIp: '10.0.0.2', hostPorts: '', runtime: '', devices: '' },
    state,
  );
}

function member(
  id: string,
  sandboxId: string,
  state: ContainerRunState,
  attempt = 0,
  hash = configHash(web),
): ObservedContainer {
  return observed(
    id,
    { ...pod, role: 'container', container: 'web', attempt, sandboxId, hash, backoffSeconds: 0 },
    state,
  );
}

function memory(change: (state: PodWorkerState) => void = () => undefined): PodWorkerState {
  const state = new PodWorkerState();
  state.files = { kind: 'ready' };
  state.attachedSandboxes.add('s0');
  state.changeContainer('web', { image: { kind: 'present', attempt: 0 } });
  change(state);
  return state;
}

/** The planned actions, each as `kind target`. */
function plan(
  containers: readonly ObservedContainer[],
  state: PodWorkerState,
  goal: PodGoal = { kind: 'assigned', pod: aPod() },
): readonly string[] {
  const { actions } = planPod(podSituation('u1', goal, containers, state, { nowMs, wallMs: nowMs }));
  return actions.map((action) => {
    if ('containerId' in action) return `${action.kind} ${action.containerId}`;
    return 'container' in action ? `${action.kind} ${action.container.spec.name}` : action.kind;
  });
}

const deleted = (grace: number): Pod => aPod({}, { deletionTimestamp: 'now', deletionGracePeriodSeconds: grace });

test.each<{ what: string; containers: ObservedContainer[]; state: PodWorkerState; wanted: string[]; goal?: PodGoal }>([
  {
    what: 'pod-level limits are set once the sandbox runs, before any container starts',
    containers: [sandbox('s0', running)],
    state: memory(),
    goal: { kind: 'assigned', pod: aPod({ resources: { limits: { cpu: '1' } } }) },
    wanted: ['create-container web', 'limit-pod s0'],
  },
  {
    what: 'pod-level limits wait for the sandbox to run',
    containers: [sandbox('s0', { kind: 'created' })],
    state: memory(),
    goal: { kind: 'assigned', pod: aPod({ resources: { limits: { cpu: '1' } } }) },
    wanted: ['start-sandbox s0', 'create-container web'],
  },
  {
    what: 'a new pod gets files, image and sandbox concurrently',
    containers: [],
    state: new PodWorkerState(),
    wanted: ['prepare-files', 'create-sandbox', 'ensure-image web'],
  },
  {
    what: 'a created sandbox starts while the container is created',
    containers: [sandbox('s0', created)],
    state: memory(),
    wanted: ['start-sandbox s0', 'create-container web'],
  },
  {
    what: 'files are missing: no container yet',
    containers: [sandbox('s0', created)],
    state: memory((state) => {
      state.files = { kind: 'pending' };
    }),
    wanted: ['prepare-files', 'start-sandbox s0'],
  },
  {
    what: 'the network is attached before any container starts',
    containers: [sandbox('s1', running), member('w', 's1', created)],
    state: memory(),
    wanted: ['attach-network s1'],
  },
  {
    what: 'the container starts once everything is ready',
    containers: [sandbox('s0', running), member('w', 's0', created)],
    state: memory(),
    wanted: ['start-container w'],
  },
  {
    what: 'a running pod needs no action',
    containers: [sandbox('s0', running), member('w', 's0', running)],
    state: memory(),
    wanted: [],
  },
  {
    what: 'a running container of another sandbox is stopped',
    containers: [sandbox('s0', running, 1), member('w', 'old', running)],
    state: memory(),
    wanted: ['begin-stop w'],
  },
  {
    what: 'a container created for another sandbox is removed',
    containers: [sandbox('s0', running, 1), member('w', 'old', created)],
    state: memory(),
    wanted: ['remove w'],
  },
  {
    what: 'an older sandbox is removed',
    containers: [sandbox('s0', running, 1), sandbox('old', running, 0), member('w', 's0', running)],
    state: memory(),
    wanted: ['remove old'],
  },
  {
    what: 'an action in progress is not started again',
    containers: [sandbox('s0', created)],
    state: memory((state) => {
      state.busy.add('start-sandbox/s0').add('create-container/web');
    }),
    wanted: [],
  },
  {
    what: 'a deleted pod first stops its container',
    containers: [sandbox('s0', running), member('w', 's0', running)],
    state: memory(),
    goal: { kind: 'assigned', pod: deleted(30) },
    wanted: ['begin-stop w'],
  },
  {
    what: 'a deleted pod then removes its containers',
    containers: [sandbox('s0', running), member('w', 's0', created)],
    state: memory(),
    goal: { kind: 'assigned', pod: deleted(30) },
    wanted: ['remove s0', 'remove w'],
  },
  {
    what: 'a deleted pod waits for a container that is being started, so that it gets its grace period',
    containers: [sandbox('s0', running), member('w', 's0', created)],
    state: memory((state) => {
      state.busy.add('start-container/w');
    }),
    goal: { kind: 'assigned', pod: deleted(30) },
    wanted: [],
  },
  {
    what: 'a container that is being started is not removed when it is outdated',
    containers: [sandbox('s0', running), member('w', 'old', created)],
    state: memory((state) => {
      state.busy.add('start-container/w');
    }),
    wanted: [],
  },
  {
    what: 'a deleted pod finally releases its files',
    containers: [],
    state: memory(),
    goal: { kind: 'assigned', pod: deleted(30) },
    wanted: ['release'],
  },
  {
    what: 'files are not released while an action is in progress',
    containers: [],
    state: memory((state) => {
      state.busy.add('create-sandbox');
    }),
    goal: { kind: 'assigned', pod: deleted(30) },
    wanted: [],
  },
  {
    what: 'leftovers of an unknown pod are removed',
    containers: [sandbox('s0', running), member('w', 's0', running)],
    state: memory(),
    goal: { kind: 'gone', pod: undefined },
    wanted: ['begin-stop w'],
  },
])('$what', ({ containers, state, wanted, goal }) => {
  expect(plan(containers, state, goal)).toEqual(wanted);
});

test('a signal that seems lost is repeated', () => {
  const stop = {
    sinceMs: nowMs - 40_000,
    graceMs: 1000,
    hook: { kind: 'ended', atMs: nowMs - 40_000 },
    signalledAtMs: nowMs - 40_000,
  } as const;
  const containers = [sandbox('s0', running), member('w', 's0', running)];
  const goal: PodGoal = { kind: 'assigned', pod: deleted(1) };
  const killed = (agoMs: number) => memory((state) => state.stops.set('w', { ...stop, killedAtMs: nowMs - agoMs }));
  expect(plan(containers, killed(4000), goal)).toEqual([]);
  expect(plan(containers, killed(5000), goal)).toEqual(['signal w']);
});
