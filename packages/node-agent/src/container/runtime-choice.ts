import type { Pod } from '@berth/api';
import type { EngineFacts } from '../node/engine-facts.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';

/**
 * The engine runtime that the pod's RuntimeClass selects. Empty for the engine's default. The engine is queried every
 * time, because runtimes can be added while it runs.
 */
export async function chosenRuntime(
  pod: Pod,
  config: ConfigView,
  facts: Pick<EngineFacts, 'refresh'>,
): Promise<string> {
  const { runtimeClassName: name = '' } = pod.spec;
  if (name === '') return '';
  const handler = config.get('RuntimeClass', '', name)?.handler;
  if (handler === undefined) throw new PodStepError('FailedCreatePodSandBox', `RuntimeClass "${name}" not found`);
  const { runtimes } = await facts.refresh();
  if (runtimes.includes(handler)) return handler;
  const message = `no runtime for "${handler}" is configured: the container engine has ${runtimes.join(', ')}`;
  throw new PodStepError('FailedCreatePodSandBox', message);
}
