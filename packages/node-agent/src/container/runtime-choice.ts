import type { Pod } from '@berth/api';
import type { Engine } from '../engine/engine.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';

/**
 * The engine runtime that the pod's RuntimeClass selects. Empty for the engine's default. The engine is queried every
 * time, because runtimes can be added while it runs.
 */
export async function chosenRuntime(pod: Pod, config: ConfigView, engine: Pick<Engine, 'info'>): Promise<string> {
  const { runtimeClassName: name = '' } = pod.spec;
  if (name === '') return '';
  const handler = config.get('RuntimeClass', '', name)?.handler;
  if (handler === undefined) throw new PodStepError('FailedCreatePodSandBox', `RuntimeClass "${name}" not found`);
  const { runtimes } = await engine.info();
  if (runtimes.includes(handler)) return handler;
  const message = `no runtime for "${handler}" is configured: the container engine has ${runtimes.join(', ')}`;
  throw new PodStepError('FailedCreatePodSandBox', message);
}
