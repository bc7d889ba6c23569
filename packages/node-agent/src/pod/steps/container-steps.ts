import { deepEqual } from '@berth/api';
import type { ContainerSpec } from '../../engine/container-spec.ts';
import { EngineError, isNotFound, isUnreachable } from '../../engine/engine-error.ts';
import { label, type MemberIdentity } from '../../pod-model/container-identity.ts';
import { isMember } from '../../pod-model/observed-container.ts';
import { PodStepError } from '../../pod-model/pod-ports.ts';
import type { SpecifiedContainer } from '../../pod-model/pod-situation.ts';
import { lastRunOf, restartedName } from '../../pod-model/restart-record.ts';
import type { PodAction } from '../../pod-plan/pod-action.ts';
import { databaseInUse, withReadOnlyPlaces } from '../../pod-plan/second-instance.ts';
import { readOnlyPlacesOf } from '../data-directories.ts';
import { emitContainerEvent, failureOf, knownPod, type StepContext } from './step-context.ts';

type Step<K extends PodAction['kind']> = Extract<PodAction, { kind: K }>;
type Start = Step<'start-container' | 'restart-container'>;

/** The timeout for postStart hooks. Kubernetes has none. */
const postStartLimitMs = 120_000;

export async function ensureImage(context: StepContext, step: Step<'ensure-image'>): Promise<void> {
  const { ports, workerState } = context;
  const { container, attempt } = step;
  const { name } = container.spec;
  try {
    await ports.images.ensure(knownPod(context), container, context.ending);
    workerState.changeContainer(name, { image: { kind: 'present', attempt } });
  } catch (error) {
    if (context.ending.aborted) return;
    if (!(error instanceof PodStepError)) throw error;
    workerState.imageFailed(name, failureOf(context, error, 'ErrImagePull'));
  }
}

/** Also prepares the container's files and mounts on the host. */
async function compose(
  context: StepContext,
  container: SpecifiedContainer,
  { attempt, backoffSeconds, sandboxId }: Pick<MemberIdentity, 'attempt' | 'backoffSeconds' | 'sandboxId'>,
  readOnlyPlaces: readonly string[] = [],
): Promise<ContainerSpec> {
  const { ports } = context;
  const pod = knownPod(context);
  const sandbox = ports.containers.get(sandboxId);
  const carried = sandbox?.identity.role === 'sandbox' ? sandbox.identity : { podIp: '', runtime: '', devices: '' };
  const { devices, podIp, runtime } = carried;
  await ports.files.writeIdentity(pod, podIp);
  const target = targetOf(context, container);
  const placement = {
    attempt,
    sandboxId,
    podIp,
    runtime,
    devices,
    backoffSeconds,
    openFilesMax: await ports.openFilesMax?.(sandboxId, context.ending),
    ...(target === undefined ? {} : { targetId: target.id }),
  };
  if (readOnlyPlaces.length === 0) return await ports.composer.container(pod, container, placement);
  const volumeMounts = withReadOnlyPlaces({ pod, spec: container.spec }, readOnlyPlaces);
  const spec = await ports.composer.container(
    pod,
    { ...container, spec: { ...container.spec, volumeMounts } },
    placement,
  );
  return { ...spec, labels: { ...spec.labels, [label.readOnlyPlaces]: JSON.stringify(readOnlyPlaces) } };
}

/** Composes a new container, which gets the data directories of running databases read-only if it has their program. */
async function composeNew(context: StepContext, step: Step<'create-container'>): Promise<ContainerSpec> {
  const { container } = step;
  const spec = await compose(context, container, step);
  const own = { pod: knownPod(context), spec: container.spec };
  const wait = await context.guard.wait(own, spec.image);
  if (wait !== undefined) throw new PodStepError(databaseInUse, wait);
  const places = await context.guard.directories.readOnlyPlaces(own, spec.image);
  if (places.length === 0) return spec;
  const message = `Container ${container.spec.name} can only read the data directory of another container's database, because it has the program of that server`;
  emitContainerEvent(context, container, { type: 'Warning', reason: databaseInUse, message });
  return await compose(context, container, step, places);
}

/** Whether a database has started or gone since the container was created, so that it needs other mounts. */
async function hasOutdatedMounts(context: StepContext, { container, containerId }: Start): Promise<boolean> {
  const member = context.ports.containers.get(containerId);
  if (member === undefined) return false;
  const [own, earlier] = [{ pod: knownPod(context), spec: container.spec }, readOnlyPlacesOf(member)];
  return !deepEqual(await context.guard.directories.readOnlyPlaces(own, member.imageId, earlier), earlier);
}

export async function createContainer(context: StepContext, step: Step<'create-container'>): Promise<void> {
  const { ports, workerState } = context;
  const { container, attempt, podRestarts } = step;
  const { name } = container.spec;
  try {
    const spec = await composeNew(context, step);
    const labels = { ...spec.labels, [label.podRestarts]: String(podRestarts) };
    const id = await ports.engine.create({ ...spec, labels });
    workerState.changeContainer(name, { failure: undefined });
    await ports.containers.refresh(id);
    // Record the attempt only after the refresh, so that a retry conflicts with this container's name.
    workerState.sawAttempt(name, attempt);
    emitContainerEvent(context, container, {
      type: 'Normal',
      reason: 'Created',
      message: `Created container: ${name}`,
    });
  } catch (error) {
    await handleCreateError(context, step, error);
  }
}

/** The target container of an ephemeral container. Undefined if it has no `targetContainerName`. */
function targetOf(
  { ports, uid }: StepContext,
  { spec }: Step<'create-container'>['container'],
): { readonly id: string } | undefined {
  const { targetContainerName: name = '' } = spec;
  if (name === '') return undefined;
  const target = ports.containers
    .ofPod(uid)
    .filter(isMember)
    .find(({ identity, state }) => identity.container === name && state.kind === 'running');
  if (target !== undefined) return target;
  throw new PodStepError('CreateContainerError', `unable to find target container ${name}`);
}

async function handleCreateError(context: StepContext, step: Step<'create-container'>, error: unknown): Promise<void> {
  const { workerState, ports } = context;
  const { container, attempt } = step;
  const { name } = container.spec;
  if (error instanceof EngineError) {
    if (isUnreachable(error)) throw error;
    // The image was removed after it was checked, so check again.
    if (isNotFound(error)) workerState.changeContainer(name, { image: { kind: 'unknown' } });
    // An earlier call created it but its response was lost. Use that container or, if it is not listed, the next
    // attempt.
    if (error.code === 'conflict') {
      await ports.containers.relist();
      workerState.sawAttempt(name, attempt);
    }
    if (isNotFound(error) || error.code === 'conflict') return;
  }
  recordCreateFailure(context, container, error);
}

function recordCreateFailure(context: StepContext, container: SpecifiedContainer, error: unknown): void {
  const failure = failureOf(context, error, 'CreateContainerError');
  context.workerState.createFailed(container.spec.name, failure);
  emitContainerEvent(context, container, { type: 'Warning', reason: 'Failed', message: `Error: ${failure.message}` });
}

/** Resolves with the engine's error if it has refused the start. */
async function start(
  context: StepContext,
  { container, containerId }: Start,
  { isRestart }: { readonly isRestart: boolean },
): Promise<EngineError | undefined> {
  const { ports } = context;
  const { name } = container.spec;
  let rejection: EngineError | undefined;
  try {
    await ports.starts.run(() => ports.engine.start(containerId));
    emitContainerEvent(context, container, { type: 'Normal', reason: 'Started', message: `Started container ${name}` });
    if (isRestart) ports.countRestart();
  } catch (error) {
    if (!(error instanceof EngineError) || isUnreachable(error)) throw error;
    rejection = error;
    const message = `Error: failed to start container "${name}": ${error.message}`;
    emitContainerEvent(context, container, { type: 'Warning', reason: 'Failed', message });
  }
  await ports.containers.refresh(containerId);
  const started = ports.containers.get(containerId);
  if (started?.state.kind === 'running') await ports.processes.enableOomGroupKill(started.state.pid);
  return rejection;
}

/** Runs a step that starts the container, unless another instance of a database has its files. */
export async function guarded(
  context: StepContext,
  { container, containerId }: Start,
  step: () => Promise<void>,
): Promise<void> {
  const { guard, workerState } = context;
  const { spec } = container;
  const before = workerState.container(spec.name).failure;
  const image = context.ports.containers.get(containerId)?.imageId ?? '';
  const message = await guard.admit({ pod: knownPod(context), spec }, image, async () => {
    if (before?.reason === databaseInUse) workerState.changeContainer(spec.name, { failure: undefined });
    await step();
  });
  if (message === undefined) return;
  workerState.createFailed(spec.name, failureOf(context, new Error(message), databaseInUse));
  if (before?.message !== message)
    emitContainerEvent(context, container, { type: 'Warning', reason: databaseInUse, message });
}

export async function startContainer(context: StepContext, step: Step<'start-container'>): Promise<void> {
  const { ports, workerState } = context;
  const { container, containerId } = step;
  const { name } = container.spec;
  const attempt = ports.containers.get(containerId)?.identity.attempt ?? 0;
  if (await hasOutdatedMounts(context, step)) {
    // It has never run, so its replacement is no restart. The failure holds that back until the attempt is free again.
    const cause = new Error('the container gets other mounts, because a database has started or stopped');
    workerState.createFailed(name, failureOf(context, cause, databaseInUse));
    await ports.engine.remove(containerId);
    ports.containers.forget(containerId);
    return workerState.changeContainer(name, { attempt: attempt - 1, failure: undefined });
  }
  const rejection = await start(context, step, { isRestart: attempt > 0 });
  const started = ports.containers.get(containerId);
  // The start failed because of the container's configuration, such as a missing file. Remove it so that it is
  // recreated.
  if (rejection === undefined || started?.state.kind !== 'created' || started.removed) return;
  workerState.createFailed(name, failureOf(context, rejection, 'RunContainerError'));
  await ports.engine.remove(containerId);
  ports.containers.forget(containerId);
}

export async function restartContainer(context: StepContext, step: Step<'restart-container'>): Promise<void> {
  const { ports, workerState } = context;
  const { container, containerId, count, delayMs } = step;
  const member = ports.containers.get(containerId);
  if (member === undefined || !isMember(member)) return;
  if (await hasOutdatedMounts(context, step)) return workerState.changeRun(containerId, { restart: 'failed' });
  try {
    // The container has its configuration, but a boot has removed the mounts that this names.
    await compose(context, container, member.identity, readOnlyPlacesOf(member));
  } catch (error) {
    if (isUnreachable(error)) throw error;
    return recordCreateFailure(context, container, error);
  }
  workerState.changeContainer(container.spec.name, { failure: undefined });
  const record = {
    count,
    delayMs,
    atMs: Math.ceil(ports.world.clock.wallMs()),
    previousAtMs: lastRunOf(member).sinceMs,
  };
  await ports.engine.rename(containerId, restartedName(member, record));
  if (context.ending.aborted) return;
  ports.containers.forgetOomKill(containerId);
  if ((await start(context, step, { isRestart: true })) === undefined) return;
  // A sandbox that has just exited is no reason to give up the container's files.
  const { sandboxId } = member.identity;
  await ports.containers.refresh(sandboxId);
  if (ports.containers.get(sandboxId)?.state.kind === 'running')
    workerState.changeRun(containerId, { restart: 'failed' });
}

export async function runPostStart(context: StepContext, step: Step<'run-post-start'>): Promise<void> {
  const { ports, workerState } = context;
  const { container, containerId } = step;
  const handler = container.spec.lifecycle?.postStart;
  if (handler === undefined) return;
  workerState.changeRun(containerId, { postStart: 'running' });
  const podIp = ports.containers.ofPod(context.uid).find(({ identity }) => identity.role === 'sandbox')?.identity;
  const placement = {
    containerId,
    pod: knownPod(context),
    container: container.spec.name,
    podIp: podIp?.role === 'sandbox' ? podIp.podIp : '',
  };
  try {
    await ports.hooks.run(handler, placement, postStartLimitMs);
    workerState.changeRun(containerId, { postStart: 'done' });
  } catch (error) {
    const failed = failureOf(context, error, 'FailedPostStartHook').message;
    workerState.changeRun(containerId, { postStart: { failed }, unhealthy: 'FailedPostStartHook' });
    const message = `PostStartHook failed: ${failed}`;
    emitContainerEvent(context, container, { type: 'Warning', reason: 'FailedPostStartHook', message });
  }
}
