import { type Container, engineSettingsOf, type Pod } from '@berth/api';
import type { Engine } from '../engine/engine.ts';
import { specifiedContainers } from '../pod-model/pod-situation.ts';
import { type NodeProfiles, securityProfiles } from './security-profiles.ts';
import { securitySettings } from './security-settings.ts';

/**
 * Whether all containers of a pod behave the same when they start through the launcher that a spare sandbox needs. The
 * pool compares the settings of the sandbox itself.
 */
export async function fitsSpareSandbox(pod: Pod, engine: Engine, profiles: NodeProfiles): Promise<boolean> {
  if (pod.spec.shareProcessNamespace === true) return false;
  // An invalid setting is reported when its container is created.
  const fits = specifiedContainers(pod).map(({ spec }) => fitsLauncher(pod, spec, engine, profiles).catch(() => false));
  return (await Promise.all(fits)).every(Boolean);
}

async function fitsLauncher(pod: Pod, container: Container, engine: Engine, profiles: NodeProfiles): Promise<boolean> {
  // The user of an image that has yet to be pulled is unknown. The pull also takes longer than a sandbox.
  const image = container.imagePullPolicy === 'Always' ? undefined : await engine.inspectImage(container.image ?? '');
  const settings = engineSettingsOf(pod, container.name);
  if (image === undefined || settings.init === true) return false;
  // A custom profile may forbid the launcher or its system calls.
  const { appArmor, seccomp } = await securityProfiles(pod, container, profiles);
  if (typeof appArmor !== 'string' || typeof seccomp !== 'string') return false;
  // Since Docker 24, a user other than root holds the container's capabilities until the first `execve`. They decide
  // whether the command may be executed and keeps its file capabilities, and the launcher would have lost them.
  const { addCapabilities, dropCapabilities, privileged, user } = securitySettings(
    pod,
    container,
    image.user,
    settings,
  );
  const isRoot = /^(0*|root)(:|$)/.test(user || image.user);
  return isRoot || (!privileged && addCapabilities.length === 0 && dropCapabilities.includes('ALL'));
}
