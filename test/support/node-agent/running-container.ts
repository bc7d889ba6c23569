import { type ObservedContainer, observe } from '../../../packages/node-agent/src/pod-model/observed-container.ts';

/** A container of a pod as the engine shows it while it runs. */
export function runningContainer(uid: string, container: string, startedAtMs: number): ObservedContainer {
  const id = `${uid}-${container}`;
  const identity = { uid, attempt: '0', role: 'container', container, namespace: 'default', pod: uid, sandbox: 's' };
  const observed = observe({
    id,
    name: id,
    labels: Object.fromEntries(Object.entries(identity).map(([name, value]) => [`berth.dev/${name}`, value])),
    image: 'i',
    imageId: 'i',
    createdAtMs: 0,
    stopSignal: '',
    limits: { cpuShares: 2, cpuQuotaMicros: 0, memoryBytes: 0 },
    state: { kind: 'running', pid: 1, startedAtMs },
  });
  if (observed === undefined) throw new Error('the labels name no container of ours');
  return observed;
}
